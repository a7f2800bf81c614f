// The lesson's commands. A button runs one on this machine and shows its output. A second click stops it.
import {ask, mayAct} from "./actions.js";
import {announce, reveal} from "./results.js";
import {t} from "./text.js";

const buttons = [...document.querySelectorAll("[data-command]")];
let running = null; // an AbortController

// Leaving this page would lose the output of the commands.
for (const link of document.querySelectorAll('a[href^="course/"]')) link.target = "_blank";

for (const button of buttons) {
	button.disabled = !mayAct;
	button.addEventListener("click", () => running ? running.abort() : run(button));
}

async function run(button) {
	const command = button.parentElement, output = command.querySelector("pre");
	command.promised ??= output.textContent.trim();
	running = new AbortController();
	for (const other of buttons) other.disabled = other !== button;
	button.textContent = t("lesson_stop");
	command.dataset.result = "running";
	let shown = "", result;
	try {
		const path = `lesson/${document.getElementById("lesson").dataset.hash}/${button.dataset.command}`;
		const answer = await ask("POST", path, {}, undefined, running.signal);
		const {typed, printed, same, failed, error} = await receive(answer, (more) => {
			shown += more;
			output.textContent = shown;
		});
		if (error) throw new Error(error);
		command.querySelector("code").textContent = typed;
		if (failed) {
			result = `${printed}\n${t("lesson_failed")}`.trimStart();
			command.dataset.result = "failed";
		} else {
			result = same ? printed : `${printed}\n${t("lesson_differs", command.promised || "–")}`;
			command.dataset.result = same ? "same" : "differs";
		}
	} catch (error) {
		result = shown + (running.signal.aborted ? t("lesson_stopped") : error.message);
		command.dataset.result = "failed";
	}
	reveal(output, () => output.textContent = result);
	announce(result || t("lesson_done"));
	running = null;
	button.textContent = t("lesson_run");
	for (const other of buttons) other.disabled = false;
}

// receive shows the output of a command as it arrives, and returns the last line of the response, which is the result.
async function receive(answer, show) {
	const reader = answer.body.pipeThrough(new TextDecoderStream()).getReader();
	let line, rest = "";
	for (let part = await reader.read(); !part.done; part = await reader.read()) {
		const lines = (rest + part.value).split("\n");
		rest = lines.pop();
		for (const text of lines) {
			line = JSON.parse(text);
			if (line.more) show(line.more);
		}
	}
	return line;
}
