// Package monitoring tests the files in packaging/monitoring with promtool, and with a
// real Prometheus that scrapes real nodes.
//
// It does not run Grafana: it evaluates the dashboard's queries and checks its layout.
package monitoring
