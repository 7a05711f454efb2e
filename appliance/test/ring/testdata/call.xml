<?xml version="1.0" encoding="UTF-8"?>
<!-- Fields: callee, credentials, caller. All requests go to the PN, as to an outbound proxy.
     Logs the outcome; after a whole call also the callee's Contact and the time of the answer. -->
<scenario name="call">
{{define "headers"}}Via: SIP/2.0/[transport] [local_ip]:[local_port];branch=[branch]-[cseq];rport
Max-Forwards: 70
From: <sip:[field2]@example.org>;tag=[call_number]
Call-ID: [call_id]
Content-Length: 0{{end}}
{{define "invite"}}<send retrans="500" ontimeout="timeout"><![CDATA[
INVITE sip:[field0]@example.org SIP/2.0
{{template "headers"}}
To: <sip:[field0]@example.org>
CSeq: [cseq] INVITE
Contact: <sip:[field2]@[local_ip]:[local_port];transport=[transport]>
{{.}}
]]></send>
<recv ontimeout="timeout" response="100" optional="true"/>{{end}}
{{define "bye"}}<send retrans="500" ontimeout="timeout"><![CDATA[
BYE [next_url] SIP/2.0
{{template "headers"}}
[routes]
To: <sip:[field0]@example.org>;tag=callee
CSeq: [cseq] BYE
{{.}}
]]></send>
<recv ontimeout="timeout" response="407" optional="true" auth="true" next="bye"/>{{end}}
{{define "failures"}}{{range .}}<recv ontimeout="timeout" response="{{.}}" optional="true" next="end"><action><log message="[field0] {{.}}"/></action></recv>{{end}}{{end}}

{{template "invite" ""}}
{{template "failures" .}}
<recv ontimeout="timeout" response="407" auth="true"/>
<label id="invite"/>
<send><![CDATA[
ACK sip:[field0]@example.org SIP/2.0
[last_Via:]
Max-Forwards: 70
[last_From:]
[last_To:]
Call-ID: [call_id]
CSeq: [last_cseq_number] ACK
Content-Length: 0

]]></send>
{{template "invite" "[field1]\n"}}
<recv ontimeout="timeout" response="407" optional="true" auth="true" next="invite"/>
{{template "failures" .}}
<recv ontimeout="timeout" response="200" rrs="true"><action><gettimeofday assign_to="seconds,microseconds"/></action></recv>
<send><![CDATA[
ACK [next_url] SIP/2.0
{{template "headers"}}
[routes]
To: <sip:[field0]@example.org>;tag=callee
CSeq: [last_cseq_number] ACK

]]></send>
{{template "bye" ""}}
{{template "failures" .}}
<recv ontimeout="timeout" response="200" next="ended"/>
<label id="bye"/>
{{template "bye" "[field1]\n"}}
{{template "failures" .}}
<recv ontimeout="timeout" response="200"/>
<label id="ended"/>
<nop next="end"><action><log message="[field0] 200 [next_url] [$seconds] [$microseconds]"/></action></nop>
<label id="timeout"/>
<nop><action><log message="[field0] timeout"/></action></nop>
<label id="end"/>
<nop/>
</scenario>
