// What all figures share. A figure NAME.js follows the picture docs/pictures/NAME.svg, and has its texts in NAME.json.
// These are not modules, because browsers do not load those from file://.
"use strict";

// element returns a new element with these properties and children.
function element(tag, properties, ...children) {
	const e = Object.assign(document.createElement(tag), properties);
	e.append(...children);
	return e;
}

const button = (properties, ...children) => element("button", {type: "button", ...properties}, ...children);

// figure adds the elements that build returns below the page's picture. build gets a function that returns a text in
// the page's language, with {0}, {1} … replaced. If build fails, the page stays as it is.
function figure(build) {
	const picture = document.getElementById("play"), texts = JSON.parse(picture.dataset.texts);
	const t = (key, ...values) => texts[key].replace(/\{(\d)\}/g, (_, i) => values[i]);
	const caption = element("figcaption", {}, element("a", {href: "#play"}, t("title")), " ", t("help"));
	picture.parentElement.after(element("figure", {id: "play", className: "play"}, caption, ...build(t)));
	picture.removeAttribute("id"); // links to #play now lead to the figure

	// The figure moves down when the picture has loaded.
	if (location.hash === "#play") addEventListener("load", () => caption.parentElement.scrollIntoView());
}
