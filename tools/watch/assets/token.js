// The token that actions need. It follows the # in the printed address. Each run of startup.sh has its own.
const tokenForm = /^#[A-Z2-7]{26}$/; // of Go's rand.Text. Anything else is an anchor.
const timeout = 30_000; // milliseconds

// takeToken moves a token from the address to the storage of this tab.
function takeToken() {
	if (!tokenForm.test(location.hash)) return;
	sessionStorage.token = location.hash.slice(1);
	history.replaceState(null, "", location.pathname + location.search); // keep the token out of screenshots
}

takeToken();
const token = sessionStorage.token ?? "";
export const headers = {"X-Token": token};

// The browser does not load the page again if a pasted address differs only after the #.
addEventListener("hashchange", () => {
	takeToken();
	if ((sessionStorage.token ?? "") !== token) location.reload();
});

// currentRun waits until a run responds. It returns which run that is, and whether it accepts the token.
export async function currentRun() {
	for (;;) {
		try {
			const answer = await fetch("run", {headers, signal: AbortSignal.timeout(timeout)});
			return await answer.json();
		} catch {
			await pause();
		}
	}
}

// pause waits between two attempts to reach startup.sh.
export function pause() {
	return new Promise((resolve) => setTimeout(resolve, 1000));
}

// mayAct never changes: another token or another run loads the page again.
export const mayAct = (await currentRun()).mayAct;
