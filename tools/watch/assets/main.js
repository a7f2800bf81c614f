// Passes the events from startup.sh to the modules that show them.
import {mayAct} from "./actions.js";
import {connect, on} from "./connection.js";
import {moves} from "./growth.js";
import {journal, metadata} from "./journal.js";
import {labs} from "./labs.js";
import "./lesson.js";
import {stop as stopLoad} from "./load.js";
import {counters, messages, requests} from "./logs.js";
import {maintenance} from "./maintenance.js";
import {list, refresh, start as startObjects, writes} from "./objects.js";
import {show} from "./picture.js";
import {s3} from "./s3.js";
import {last} from "./story.js";
import {setup} from "./text.js";
import {uploads} from "./uploads.js";

let services = [];

document.getElementById("readonly").hidden = mayAct;
startObjects();

on("state", (state) => {
	services = state.services;
	show(state);
	counters(state.counters);
	refresh();
});
on("objects", list);
on("story", last);
on("labs", labs);
on("uploads", uploads);
on("maintenance", maintenance);
on("maintenance", moves);
on("s3", s3);
if (setup.has.journal) {
	on("maintenance", journal);
	on("state", metadata);
}
on("messages", (batch) => messages(batch, services));
on("requests", (batch) => {
	requests(batch);
	writes(batch);
});
on("closed", stopLoad);
connect();
