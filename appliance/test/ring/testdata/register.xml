<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: user, credentials. Logs the outcome, and stays so that answer.xml can take calls. -->
<scenario name="register">
{{define "register"}}<send retrans="500" ontimeout="timeout"><![CDATA[
REGISTER sip:example.org SIP/2.0
Via: SIP/2.0/[transport] [local_ip]:[local_port];branch=[branch]-[cseq];rport
Max-Forwards: 70
From: <sip:[field0]@example.org>;tag=[call_number]
To: <sip:[field0]@example.org>
Call-ID: [call_id]
CSeq: [cseq] REGISTER
Contact: <sip:[field0]@[local_ip]:[local_port];transport=[transport]>
{{.}}Content-Length: 0

]]></send>{{end}}
{{template "register" ""}}
{{range .}}<recv ontimeout="timeout" response="{{.}}" optional="true" next="end"><action><log message="[field0] {{.}}"/></action></recv>{{end}}
<recv ontimeout="timeout" response="401" auth="true"/>
<label id="challenged"/>
{{template "register" "[field1]\n"}}
<recv ontimeout="timeout" response="401" optional="true" auth="true" next="challenged"/>
{{range .}}<recv ontimeout="timeout" response="{{.}}" optional="true" next="end"><action><log message="[field0] {{.}}"/></action></recv>{{end}}
<recv ontimeout="timeout" response="200" next="end"><action><log message="[field0] 200"/></action></recv>
<label id="timeout"/>
<nop><action><log message="[field0] timeout"/></action></nop>
<label id="end"/>
<pause milliseconds="3600000"/>
</scenario>
