// Package format has the one number that says which programs may work on a store.
//
// Programs with the same number work together. A release raises it if it stores something that an
// older one would harm or drop, such as a new field in a document. The number is checked in three
// places:
//
//   - The index has it. No program serves or changes an index with another number, except
//     "gostore-admin upgrade" and "gostore-admin recover", which raise a lower one.
//   - A data service sends it in each heartbeat, and gets no requests from programs with another one.
//   - Each request to a data service carries it, and is refused if it is another one.
//
// The journal records it too, so that it survives the index.
package format

// Current is the format that this release writes.
const Current = 3

// First is the lowest format. An index that notes none has this one.
const First = 1
