// Package openapi holds the tests that write and check docs/reference/openapi.yaml, the
// description of the admin API. It has no code for the program.
//
// The description is generated from admin.Sections and, by reflection, from the
// types of package api. The tests fail when the file is out of date (make docs
// writes it), when the table and the handler disagree, and when an answer of the
// handler does not match its schema.
package openapi
