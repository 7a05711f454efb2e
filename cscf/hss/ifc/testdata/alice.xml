<?xml version="1.0" encoding="UTF-8"?>
<IMSSubscription xmlns:v="urn:example:vendor">
  <PrivateID>alice@example.org</PrivateID>
  <ServiceProfile>
    <PublicIdentity>
      <Identity>sip:alice@Example.org</Identity>
      <Extension><Extension><DisplayName>Alice Müller</DisplayName></Extension></Extension>
    </PublicIdentity>
    <InitialFilterCriteria>
      <Priority>20</Priority>
      <ApplicationServer>
        <ServerName>sip:192.0.2.7:5060</ServerName>
        <DefaultHandling>1</DefaultHandling>
        <ServiceInfo>a &amp; b</ServiceInfo>
        <Extension><IncludeRegisterRequest/></Extension>
      </ApplicationServer>
      <TriggerPoint>
        <ConditionTypeCNF>true</ConditionTypeCNF>
        <SPT><Group>0</Group><Method>INVITE</Method><Extension></Extension></SPT>
        <SPT><Group>0</Group><Method>REGISTER</Method><Extension><RegistrationType>2</RegistrationType></Extension></SPT>
        <SPT>
          <ConditionNegated>1</ConditionNegated><Group>1</Group>
          <SIPHeader><Header>Privacy</Header><Content>id</Content></SIPHeader>
        </SPT>
      </TriggerPoint>
      <v:Note v:by="ops">see <v:b>this</v:b> first</v:Note>
    </InitialFilterCriteria>
    <InitialFilterCriteria>
      <Priority>10</Priority>
      <ApplicationServer><ServerName>sip:voicemail@example.org</ServerName></ApplicationServer>
      <ProfilePartIndicator>1</ProfilePartIndicator>
    </InitialFilterCriteria>
    <Tariff>gold</Tariff>
    <Extension><SharedIFCSetID>3</SharedIFCSetID></Extension>
  </ServiceProfile>
  <ServiceProfile>
    <PublicIdentity><BarringIndication>1</BarringIndication><Identity>tel:+1-555-0100</Identity></PublicIdentity>
  </ServiceProfile>
  <Extension><IMSI>001010000000001</IMSI></Extension>
</IMSSubscription>
