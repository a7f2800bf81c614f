// The lesson's commands. A button runs one on this machine and shows its output. A second click stops it.
import {ask, mayAct} from "./actions.js";
import {announce, report, reveal} from "./results.js";
import {t} from "./text.js";

const buttons = [...document.querySelectorAll("[data-command]")];
const startOverButton = document.getElementById("start-over"); // only the running chapter's lesson has it
const printedInLesson = new Map(); // the text of each command and of its output, before it has run
const explanations = {stopped: t("lesson_stopped"), noDirectory: t("lesson_no_directory")}; // by cause
let running = null; // an AbortController
let ended = Promise.resolve(); // of the command that began last

// Leaving this page would lose the output of the commands.
for (const link of document.querySelectorAll('a[href^="course/"]')) link.target = "_blank";

for (const button of buttons) {
	const command = button.parentElement;
	printedInLesson.set(command, {code: command.querySelector("code").textContent, output: command.querySelector("pre").textContent});
	button.disabled = !mayAct;
	button.addEventListener("click", () => {
		if (running) running.abort();
		else ended = run(button);
	});
}

if (startOverButton) {
	startOverButton.disabled = !mayAct;
	startOverButton.addEventListener("click", () => report(document.getElementById("start-over-result"), startOver));
}

// The other language opens at the section that the reader is in. Headings have the same IDs in both.
for (const link of document.querySelectorAll("nav a[lang]")) {
	link.addEventListener("click", () => link.hash = currentSection()?.id ?? "");
}

// currentSection returns the last heading that has reached the top of the lesson's panel, if there is one.
function currentSection() {
	const article = document.querySelector("#lesson[open] article");
	if (!article) return undefined;
	const topOf = (element) => element.getBoundingClientRect().top;
	const top = Math.max(topOf(article), topOf(article.parentElement), 0), margin = 80;
	return [...article.querySelectorAll("h2, h3")].findLast((heading) => topOf(heading) < top + margin);
}

// startOver replaces the shell, and shows the commands as they were before any had run.
async function startOver() {
	await ask("POST", "lesson/stop");
	await ended;
	for (const [command, {code, output}] of printedInLesson) {
		command.querySelector("code").textContent = code;
		command.querySelector("pre").textContent = output;
		delete command.dataset.result;
	}
	return t("lesson_new_shell");
}

async function run(button) {
	const command = button.parentElement, output = command.querySelector("pre");
	const promised = printedInLesson.get(command).output.trim();
	running = new AbortController();
	for (const other of buttons) other.disabled = other !== button;
	button.textContent = t("lesson_stop");
	command.dataset.result = "running";
	let shown = "", result;
	try {
		const path = `lesson/${document.getElementById("lesson").dataset.hash}/${button.dataset.command}`;
		const answer = await ask("POST", path, {}, undefined, running.signal);
		const {typed, printed, same, failed, error, cause} = await receive(answer, (more) => {
			shown += more;
			output.textContent = shown;
		});
		if (error) throw new Error(explanations[cause] ?? error);
		command.querySelector("code").textContent = typed;
		if (failed) {
			result = `${printed}\n${t("lesson_failed")}`.trimStart();
			command.dataset.result = "failed";
		} else {
			result = same ? printed : `${printed}\n${t("lesson_differs", promised || "–")}`;
			command.dataset.result = same ? "same" : "differs";
		}
	} catch (error) {
		result = shown + (running.signal.aborted ? await stopShell() : error.message);
		command.dataset.result = "failed";
	}
	reveal(output, () => output.textContent = result);
	announce(result || t("lesson_done"));
	running = null;
	button.textContent = t("lesson_run");
	for (const other of buttons) other.disabled = false;
}

// stopShell waits until the shell has ended, because a command sent earlier would be refused. It returns what to show.
async function stopShell() {
	try {
		await ask("POST", "lesson/stop");
		return t("lesson_stopped");
	} catch (error) {
		return error.message;
	}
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
