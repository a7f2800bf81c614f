// The reader's actions. Each one needs the token.
import {report} from "./results.js";
import {element, setup, t} from "./text.js";
import {headers} from "./token.js";

export {mayAct} from "./token.js";

// ask sends a request with the token. It throws an error unless the request succeeds.
export async function ask(method, path, more = {}, body, signal) {
	const answer = await fetch(path, {method, headers: {...headers, ...more}, body, signal}).catch(() => {
		throw new Error(t("disconnected"));
	});
	if (!answer.ok) throw new Error(`${answer.status} ${(await answer.text()).trim()}`, {cause: answer});
	return answer;
}

// act sends an action, shows done or the error in place, and lists the equivalent shell command.
export function act(path, place, done) {
	return report(place, async () => {
		const command = await (await ask("POST", path)).text();
		tell(command.startsWith("#") ? `${command}: ${t("commands_server")}` : command);
		return done;
	});
}

// tell adds a command to the list. If it is a request with an ID, there is also a button to follow it.
export function tell(command, id = "") {
	const list = document.getElementById("commands");
	list.querySelector(".hint")?.remove();
	const line = element("li", {}, element("div", {}, command === "^C" ? command : `$ ${command} `));
	if (id) follow(line, id);
	list.prepend(line);
	while (list.children.length > 50) list.lastChild.remove();
}

// follow adds a button that shows what all services have logged for a request.
function follow(line, id) {
	const button = element("button", {type: "button", title: t("follow_title")}, t("follow"));
	const place = element("p", {className: "result mono"});
	button.addEventListener("click", () => report(place, async () =>
		`$ grep -h request_id=${id} ${quote(setup.logs)}/*.log | sort\n${await (await ask("GET", `requests/${id}`)).text()}`));
	line.firstChild.append(button);
	line.append(place);
}

// via returns the API service for the next request: the chosen one, or the next one that is alive.
let turn = 0;
export function via(alive) {
	const chosen = document.getElementById("via").value;
	if (chosen) return chosen;
	const running = setup.api.filter(alive);
	const all = running.length > 0 ? running : setup.api;
	return all[turn++ % all.length];
}

// digest returns the SHA-256 of bytes in base64.
export async function digest(bytes) {
	const sum = new Uint8Array(await crypto.subtle.digest("SHA-256", bytes));
	return btoa(String.fromCharCode(...sum));
}

// quote returns a word as a shell needs it, in quotes if necessary.
export function quote(word) {
	return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}
