// A record as it was fetched. The host keeps the bytes so that it can forward a record whose handler fails.
global using RawRecord = Barnabas.Client.ConsumeRecord<byte[]?, byte[]?>;
