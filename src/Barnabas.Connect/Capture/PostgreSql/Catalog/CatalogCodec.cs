using System.Collections.Immutable;
using System.Text;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Capture.Sources;
using static Barnabas.Connect.Capture.PostgreSql.SqlText;
using Entry = (string Key, byte[] Value);

namespace Barnabas.Connect.Capture.PostgreSql.Catalog;

/// <summary>Converts between a <see cref="CatalogImage"/> and the source's state, whose format must not change. Stateless.</summary>
internal static class CatalogCodec
{
    // "SCHEMA"."TABLE": the OID, the membership and the key's columns. NUL, which no name contains, separates fields.
    private const string TablePrefix = "table/";

    // "SCHEMA"."TABLE": the columns of each former key, with an empty field after each key.
    private const string FormerKeysPrefix = "former-keys/";

    // OID: the LSN as a decimal number.
    private const string OmittedPrefix = "omitted/";

    // "SCHEMA"."TABLE": 1.
    private const string DivertedPrefix = "diverted/";

    // TABLE/PARTITION: the file node. The table has an entry without a partition, whose value is 0.
    private const string PartitionPrefix = "partition/";

    // The key of a partition: its attachment.
    private const string AttachmentPrefix = "attached-";

    // TRANSACTION/ and the key of a partition: that key.
    private const string StreamedPrefix = "streamed/";

    // OID: the literal.
    private const string LabelPrefix = "enum-label/";

    // OID: the history as NamePairs, whose pairs are a column's number and name.
    private const string NamesPrefix = "names/";

    // PUBLICATION: the LSN as a decimal number.
    private const string ValidatedPrefix = "validated/";

    /// <summary>Returns the image of a state, whose other entries it ignores.</summary>
    public static CatalogImage Read(IReadOnlyDictionary<string, byte[]> state)
    {
        IEnumerable<Entry> Select(string prefix) =>
            from entry in state
            where entry.Key.StartsWith(prefix, StringComparison.Ordinal)
            select (entry.Key[prefix.Length..], entry.Value);
        string? Find(string key) => state.TryGetValue(key, out byte[]? value) ? Decode(value) : null;

        ILookup<bool, Entry> partitions = Select(PartitionPrefix).ToLookup(entry => entry.Key.EndsWith('/'));
        ImmutableDictionary<TableName, TableBinding> tables = Select(TablePrefix)
            .ToImmutableDictionary(
                entry => ParseName(entry.Key),
                entry => ParseBinding(Decode(entry.Value), Find(FormerKeysPrefix + entry.Key) ?? "")
            );
        return new CatalogImage
        {
            Tables = tables,

            // An earlier release marks an omission only by removing the membership from each name of the table.
            Omissions = tables
                .Values.GroupBy(table => table.Oid)
                .Where(names => names.All(table => table.Membership is null))
                .ToImmutableDictionary(names => names.Key, _ => 0UL)
                .SetItems(
                    Select(OmittedPrefix).ToDictionary(entry => ParseOid(entry.Key), entry => ulong.Parse(entry.Value, provider: null))
                ),
            Diverted = [.. Select(DivertedPrefix).Select(entry => ParseName(entry.Key))],
            PartitionedTables = [.. partitions[true].Select(entry => ParseOid(entry.Key[..^1]))],
            Partitions = partitions[false]
                .ToImmutableDictionary(
                    entry => ParsePartition(entry.Key),
                    entry => new PartitionVersion(ParseOid(Decode(entry.Value)), Find(AttachmentPrefix + PartitionPrefix + entry.Key))
                ),
            Streamed =
            [
                .. from entry in Select(StreamedPrefix)
                let parts = entry.Key.Split('/', 3)
                select new StreamedPartition(long.Parse(parts[0], provider: null), ParsePartition(parts[2])),
            ],
            Labels = Select(LabelPrefix).ToImmutableDictionary(entry => ParseOid(entry.Key), entry => Decode(entry.Value)),
            Names = Select(NamesPrefix).ToImmutableDictionary(entry => ParseOid(entry.Key), entry => ParseHistory(entry.Value)),
            ValidatedLsns = Select(ValidatedPrefix)
                .ToImmutableDictionary(entry => entry.Key, entry => ulong.Parse(entry.Value, provider: null)),
        };
    }

    /// <summary>Passes on the entries that turn the state of one image into that of another. A null value removes an entry.</summary>
    public static void Write(CatalogImage before, CatalogImage after, Action<string, byte[]?> setState)
    {
        void WritePart<T>(ICollection<T> old, ICollection<T> current, Func<T, Entry[]> encode)
        {
            // The stream waits for this call, so only the items that differ are encoded.
            Dictionary<string, byte[]> EncodeMissing(ICollection<T> items, ICollection<T> others) =>
                items == others ? [] : items.Where(item => !others.Contains(item)).SelectMany(encode).ToDictionary();

            Dictionary<string, byte[]> stale = EncodeMissing(old, current);
            foreach ((string key, byte[] value) in EncodeMissing(current, old))
            {
                if (!stale.Remove(key, out byte[]? stored) || !stored.AsSpan().SequenceEqual(value))
                {
                    setState(key, value);
                }
            }

            foreach (string key in stale.Keys)
            {
                setState(key, null);
            }
        }

        WritePart(before.Tables, after.Tables, table => EncodeTable(Quote(table.Key), table.Value));
        WritePart(before.Omissions, after.Omissions, lsn => lsn.Value == 0 ? [] : [Encode(OmittedPrefix + lsn.Key, $"{lsn.Value}")]);
        WritePart(before.Diverted, after.Diverted, name => [Encode(DivertedPrefix + Quote(name), "1")]);
        WritePart(before.PartitionedTables, after.PartitionedTables, oid => [Encode($"{PartitionPrefix}{oid}/", "0")]);
        WritePart(before.Partitions, after.Partitions, partition => EncodePartition(GetKey(partition.Key), partition.Value));
        WritePart(before.Streamed, after.Streamed, item =>
            [Encode($"{StreamedPrefix}{item.TransactionId}/{GetKey(item.Id)}", GetKey(item.Id))]
        );
        WritePart(before.Labels, after.Labels, label => [Encode(LabelPrefix + label.Key, label.Value)]);
        WritePart(before.Names, after.Names, names => [(NamesPrefix + names.Key, EncodeHistory(names.Value))]);
        WritePart(before.ValidatedLsns, after.ValidatedLsns, lsn => [Encode(ValidatedPrefix + lsn.Key, $"{lsn.Value}")]);
    }

    private static string GetKey(PartitionId id) => $"{PartitionPrefix}{id.Table}/{id.Partition}";

    private static Entry Encode(string key, params IEnumerable<string> fields) => (key, Encoding.UTF8.GetBytes(string.Join('\0', fields)));

    private static string Decode(byte[] value) => Encoding.UTF8.GetString(value);

    private static Entry[] EncodeTable(string name, TableBinding table)
    {
        Entry entry = Encode(TablePrefix + name, [$"{table.Oid}", $"{table.Membership}", .. table.Key]);
        return table.FormerKeys.IsEmpty
            ? [entry]
            : [entry, Encode(FormerKeysPrefix + name, table.FormerKeys.SelectMany(key => key.Add("")))];
    }

    private static Entry[] EncodePartition(string key, PartitionVersion version)
    {
        Entry entry = Encode(key, $"{version.FileNode}");
        return version.Attachment is null ? [entry] : [entry, Encode(AttachmentPrefix + key, version.Attachment)];
    }

    private static byte[] EncodeHistory(NameHistory history) =>
        NamePairs.Serialize([.. history.Tables], [.. history.Columns.Select(column => ($"{column.Number}", column.Name))]);

    private static NameHistory ParseHistory(byte[] value)
    {
        (TableName[] tables, (string Number, string Name)[] columns) = NamePairs.Parse(value);
        return new NameHistory([.. tables], [.. columns.Select(column => (int.Parse(column.Number, provider: null), column.Name))]);
    }

    private static TableBinding ParseBinding(string value, string formerKeys)
    {
        string[] fields = value.Split('\0');
        return new TableBinding(
            ParseOid(fields[0]),
            fields[1] == "" ? null : ParseOid(fields[1]),
            [.. fields[2..]],
            [
                .. formerKeys
                    .Split("\0\0", StringSplitOptions.RemoveEmptyEntries)
                    .Select(key => key.TrimEnd('\0').Split('\0').ToImmutableArray()),
            ]
        );
    }

    // Quotes within a name are doubled, so the dot between the names is the first one after an even number of quotes.
    private static TableName ParseName(string quoted)
    {
        int dot = Enumerable.Range(0, quoted.Length).First(i => quoted[i] == '.' && quoted.AsSpan(0, i).Count('"') % 2 == 0);
        return new TableName(quoted[1..(dot - 1)].Replace("\"\"", "\""), quoted[(dot + 2)..^1].Replace("\"\"", "\""));
    }

    private static PartitionId ParsePartition(string text)
    {
        string[] oids = text.Split('/');
        return new PartitionId(ParseOid(oids[0]), ParseOid(oids[1]));
    }
}
