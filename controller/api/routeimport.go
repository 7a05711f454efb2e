package api

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
)

// PathRouteImport takes a RouteImport by POST, and answers with lines of RouteImportLine.
const PathRouteImport = "/v1/import/routes"

// RouteImport is the routes of a file.
type RouteImport struct {
	RouteChange
	Worksheets []Worksheet `json:"worksheets,omitempty"` // in the order of the routes; for errors
}

// Worksheet says how many routes of an import come from a part of a workbook.
type Worksheet struct {
	Name   string `json:"name"`
	Routes int    `json:"routes"`
}

// Place names a line of a file, with its worksheet unless that is "".
func Place(worksheet string, line int) string {
	if worksheet == "" {
		return fmt.Sprintf("line %d", line)
	}
	return fmt.Sprintf("line %d of the worksheet %.40q", line, worksheet)
}

// RouteImportResult is the outcome of an import. Only a dry run has changes.
type RouteImportResult struct {
	DialPlanResult
	Changes []RouteDiff `json:"changes,omitempty"`
}

// RouteDiff is the routes to which an import would do the same.
type RouteDiff struct {
	Action string  `json:"action"` // remove, update or add
	Total  int     `json:"total"`
	Routes []Route `json:"routes"` // the first MaxMergeChanges
}

// RouteProgress says how far an import is. Its first phase is RoutesRead, which has no total.
type RouteProgress MergeProgress

// RoutesRead is the phase in which a client reads the file.
const RoutesRead = "read"

// String is a line for people.
func (p RouteProgress) String() string {
	if p.Total == 0 {
		return fmt.Sprintf("%s %d routes", p.Phase, p.Done)
	}
	return fmt.Sprintf("%s %d of %d routes", p.Phase, p.Done, p.Total)
}

// RouteImportLine is a line of the answer to an import; one field is set.
type RouteImportLine struct {
	Progress *RouteProgress     `json:"progress,omitempty"`
	Result   *RouteImportResult `json:"result,omitempty"`
	Failed   *Error             `json:"failed,omitempty"`
}

// ImportRoutes is PutRoutes with progress, and with the changes of a dry run.
func (c *Client) ImportRoutes(ctx context.Context, in RouteImport, progress func(RouteProgress)) (none RouteImportResult, _ error) {
	body, err := json.Marshal(in)
	if err != nil {
		return none, fmt.Errorf("encode the request: %w", err)
	}
	if len(body) > MaxRouteBytes {
		return none, Errorf(TooLarge, "the routes make a request of more than %d MiB", MaxRouteBytes>>20).Advise("import them in parts")
	}
	resp, err := c.call(ctx, http.MethodPost, PathRouteImport, nil, bytes.NewReader(body))
	if err != nil {
		return none, err
	}
	var last RouteImportLine
	err = lines(ctx, resp, func(l RouteImportLine) error {
		if last = l; l.Progress != nil {
			progress(*l.Progress)
		}
		return nil
	})
	switch {
	case last.Result != nil:
		return *last.Result, nil
	case last.Failed != nil:
		return none, last.Failed
	case err != nil:
		return none, err
	}
	return none, broken()
}
