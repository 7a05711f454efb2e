// Package people has the screens of those whom the cluster serves: the users, who
// are registered now, with one of them in detail, and the subscribers, who may
// register, with the forms that add, change, remove and import them.
//
// Both lists stay at the node, which has a million of them or more; a screen holds
// the part around the chosen row. A password or a key of a SIM is turned into what
// the node stores of it before it leaves this process, and is never shown.
// Only a password that a form has made is shown, once.
//
// Where the node refuses something or goes away, what was written stays in its
// form. The packages' screens change nothing but by such a form.
package people
