// What all figures share. A figure NAME.js replaces the picture docs/pictures/NAME.svg, and has its texts in NAME.json.
// These are not modules, because browsers do not load those from file://.
"use strict";

// element returns a new element with these properties and children.
function element(tag, properties, ...children) {
	const e = Object.assign(document.createElement(tag), properties);
	e.append(...children);
	return e;
}

const button = (properties, ...children) => element("button", {type: "button", ...properties}, ...children);

// figure replaces the page's picture by the elements that build returns. build gets a function that returns a text in
// the page's language, with {0}, {1} … replaced. If build fails, the picture stays.
function figure(build) {
	const picture = document.getElementById("play"), texts = JSON.parse(picture.dataset.texts);
	const t = (key, ...values) => texts[key].replace(/\{(\d)\}/g, (_, i) => values[i]);
	const caption = element("figcaption", {}, element("a", {href: "#play"}, t("title")), " ", t("help"));
	picture.parentElement.replaceWith(element("figure", {id: "play", className: "play"}, caption, ...build(t)));
	if (location.hash === "#play") caption.parentElement.scrollIntoView();
}
