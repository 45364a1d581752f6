using System.Text;
using System.Text.Json;
using Barnabas.Base;
using Barnabas.Broker.Schemas;
using Barnabas.Cluster.Schemas;

namespace Barnabas.Tests.Registry;

/// <summary>Tests how the registry keeps a version in memory.</summary>
public sealed class StoredFormTests
{
    [Theory]
    [InlineData("\"schemaType\":\"\",\"references\":[]")]
    [InlineData("\"metadata\":{\"b\":\"é\",\"a\":null}")]
    [InlineData("\"references\":[{\"name\":\"n\",\"subject\":\"t\",\"version\":1,\"extra\":\"é\"}]")]
    public void Copied_content_equals_the_decoded_content(string fields)
    {
        var record = new SchemaRecord(
            new SchemaKey(SchemaKey.Schema, "s", 1).ToBytes(),
            Encoding.Latin1.GetBytes($$"""{{{fields}},"id":1,"schema":"{}"}""")
        );
        var version = new SchemaState().Apply(record, 0, Assert.Fail).FindById(1)!;
        Assert.Equal(SchemaJson.WriteObject(version.ReadContent().WriteFields), SchemaJson.WriteObject(version.WriteContent));
    }

    [Fact]
    public void Every_value_is_read_as_the_JSON_parser_reads_it()
    {
        // In Latin-1, the first of the last two pieces is valid UTF-8 and the second is not.
        string[] pieces = ["", "a !", "\"", "\\", "\\\"", @"\\", @"\n\t", @"\r", @"\u0041", @"\x", "\n", "\u00c3\u00a9", "\u00e9"];
        string[] forms =
        [
            """{"id":1,"schema":"@"}""",
            """{"id":1,"schema": "@"}""",
            """{"id":1,"schema":"@","schema":""}""",
            """{"id":1,"metadata":{"schema":"@"},"schema":"b"}""",
            """{"id":1,"\"schema":"@","schema":"b"}""",
            """{"id":1,"schema":"@""",
            """{"id":1,"schema":"@"}}""",
            """{"id":1,"schema":"@","schemaType":"JSON"}""",
            """{"id":1,"schema":"@","schem\u0061Type":"JSON"}""",
            """{"id":1,"schema":"@","references":1}""",
            // The pieces take each position in a vector.
            .. Enumerable.Range(0, 17).Select(length => $$"""{"id":1,"schema":"{{new string('x', length)}}@0123456\"789@{{1, 40}}"}"""),
        ];
        foreach (var text in from form in forms from first in pieces from second in pieces select form.Replace("@", first + second))
        {
            var (value, problem) = (Encoding.Latin1.GetBytes(text), "");
            var record = new SchemaRecord(new SchemaKey(SchemaKey.Schema, "s", 1).ToBytes(), value);
            if (new SchemaState().Apply(record, 0, each => problem = each).FindById(1) is { } version)
            {
                var expected = SchemaJson.Read(value, SchemaContent.Read);
                Assert.Equal(expected.ComputeFingerprint(), version.Fingerprint);
                Assert.True(Reread(expected.WriteFields).HasSameFields(Reread(version.WriteContent)), text);
            }
            else
            {
                Assert.EndsWith(Assert.Throws<MalformedException>(() => SchemaJson.Read(value, SchemaContent.Read)).Message, problem);
            }
        }

        static SchemaContent Reread(Action<Utf8JsonWriter> write) => SchemaJson.Read(SchemaJson.WriteObject(write), SchemaContent.Read);
    }

    [Theory]
    [InlineData("a.b-value", "2147483647", true), InlineData("s", "2147483648", false), InlineData("s", "01", false)]
    [InlineData("s", "0", false), InlineData("s", "1.0", false), InlineData(":.c:s", "1", false), InlineData(@"\u0073", "1", false)]
    public void Only_a_valid_key_in_the_usual_spelling_is_parsed_ahead(string subject, string version, bool isUsual)
    {
        var key = Encoding.UTF8.GetBytes($$"""{"keytype":"SCHEMA","subject":"{{subject}}","version":{{version}},"magic":1}""");
        Assert.Equal(isUsual ? key : null, new SchemaRecord(key, [.. """{"id":1,"schema":"a"}"""u8]).TryParseVersion()?.Key.ToBytes());
    }

    [Theory, InlineData(1), InlineData(2), InlineData(8), InlineData(256)]
    [Trait("Category", "Slow")]
    public void Values_of_every_length_are_restored_after_compression(int alphabet)
    {
        var random = new Random(alphabet);
        byte[] symbols = [.. Enumerable.Range(0, alphabet).Select(each => (byte)each)];
        for (var length = 1; length < 4200; length++)
        {
            var (value, restored) = (random.GetItems(symbols, length), new byte[length]);
            var repeated = random.Next(length);
            Array.Copy(value, 0, value, random.Next(length - repeated + 1), repeated);
            ValueCompression.Decompress(ValueCompression.Compress(value), restored);
            Assert.True(value.SequenceEqual(restored), $"length {length}");
        }
    }

    [Fact]
    public void Load_allocates_little_for_each_version()
    {
        var records = Enumerable
            .Range(1, 2000)
            .Select(id => SchemaVersion.Create($"s{id / 10}", id, id, Guid.Empty, new("JSON", $"{id}", [])).ToRecord())
            .ToList();
        var (builder, offset, allocated) = (new SchemaStateBuilder(null, Assert.Fail), 0, GC.GetAllocatedBytesForCurrentThread());
        records.ForEach(record => builder.Apply(record, offset++, null));
        Assert.Equal(records.Count, builder.Build().HighestId);
        Assert.InRange((GC.GetAllocatedBytesForCurrentThread() - allocated) / records.Count, 0, 1800);
    }

    [Theory, InlineData(1, 100), InlineData(30, 5), InlineData(100, 10)]
    public void Load_with_records_that_were_parsed_ahead_equals_a_replay_of_single_records(int subjects, int versions)
    {
        var random = new Random(1);
        var records = Enumerable.Range(0, 300).Select(offset => (Record: Create(offset), Offset: (long)offset)).ToList();
        List<string> expected = [],
            actual = [];
        var replayed = records.Aggregate(new SchemaState(), (state, each) => state.Apply(each.Record, each.Offset, expected.Add));
        var fetched = new FetchedSchemas(records);
        var builder = new SchemaStateBuilder(null, actual.Add);

        fetched.ParseAhead();
        fetched.ApplyTo(builder);
        var loaded = builder.Build();

        Assert.Equal(expected.Concat(Describe(replayed)), actual.Concat(Describe(loaded)));
        Assert.Equal(replayed.OverwrittenKeys, loaded.OverwrittenKeys);
        Assert.Equal((replayed.HighestId, replayed.FindConflict()), (loaded.HighestId, loaded.FindConflict()));

        SchemaRecord Create(int offset)
        {
            var subject = $"s{random.Next(subjects)}";
            if (offset % 23 == 0)
            {
                return SchemaRecord.Create(new(SchemaKey.DeleteSubject, subject), json => json.WriteNumber("version", versions / 2));
            }

            var content = new SchemaContent("JSON", $"{random.Next(20)}", []);
            var guid = offset % 2 == 0 ? content.ComputeFingerprint() : Guid.Parse(random.GetHexString(32));
            var (key, value) = SchemaVersion.Create(subject, random.Next(1, versions), random.Next(100), guid, content).ToRecord();
            return new(
                offset % 5 == 0 ? [.. key, (byte)' '] : key,
                offset % 19 == 3 ? []
                    : offset % 7 == 0 ? null
                    : value
            );
        }

        static IEnumerable<string> Describe(SchemaState state) =>
            from version in state.Versions
            from other in state.ListByGuid(version.Guid).Concat(state.ListByGuid(version.Fingerprint)).Concat(state.ListById(version.Id))
            select $"{version} {other.Offset} {state.CreateTombstones(version.Key).Count()} {state.SizeBytes}";
    }

    // The fingerprint is the public GUID of a version that stores none, so no release may change it.
    [Fact]
    public void Fingerprint_is_stable_and_separates_the_fields()
    {
        static Guid Compute(string name, string subject) =>
            new SchemaContent("JSON", "{}", [new(name, subject, 1)], "{}").ComputeFingerprint();
        Assert.NotEqual(Compute("a b", "c"), Compute("a", "b c"));
        Assert.Equal("7c5a1204-66d9-faa8-e2cb-90d7773ba621", $"{Compute("a", "b")}");
    }

    [Fact]
    public void Listing_the_records_decompresses_only_those_that_are_read()
    {
        var content = new SchemaContent("JSON", new(' ', 100_000), []);
        var state = Enumerable
            .Range(1, 20)
            .Aggregate(new SchemaState(), (before, id) =>
                before.Apply(SchemaVersion.Create("s", id, id, Guid.Empty, content).ToRecord(), id, Assert.Fail)
            );
        var allocated = GC.GetAllocatedBytesForCurrentThread();
        Assert.NotNull(state.ToRecords("backup").First(record => record.Value!.Length > 100_000).Key);
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - allocated, 100_000, 1_000_000);
    }
}
