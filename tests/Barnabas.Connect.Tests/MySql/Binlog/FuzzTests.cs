using System.Buffers.Binary;
using System.Text.Unicode;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Tests.MySql.Source;
using Barnabas.Connect.Tests.MySql.Wire;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Binlog;

/// <summary>
/// Mutates the events of real transactions, as if their checksums still matched. For a long run, set BARNABAS_FUZZ_ROUNDS to some
/// millions, and BARNABAS_FUZZ_SEED to any number.
/// </summary>
[Collection(nameof(PrivateServers))]
[Trait("Category", "Slow")]
public sealed class FuzzTests(PrivateServers servers)
{
    private const int MaxAllocatedBytes = 16 << 20;

    private readonly RowsDecoder _decoder = new();
    private readonly Row _before = new(),
        _after = new();

    [Theory]
    [InlineData(MySqlFlavor.MariaDb)]
    [InlineData(MySqlFlavor.MySql)]
    public void Mutated_events_cause_only_the_declared_exception(MySqlFlavor flavor)
    {
        // The corpus changes MariaDB's global settings, to include old time formats and compressed events.
        using var mariaDb = flavor == MySqlFlavor.MariaDb ? new MySqlServer(flavor, "--log-bin-compress-min-len=10") : null;
        using var database = new LoggedDatabase(mariaDb ?? servers[flavor]) { Adjust = TypeSamples.Adjust };
        var corpus = CreateCorpus(database);
        corpus.ForEach(packets => Decode(packets, database));
        var (rounds, random, rejected) = (GetSetting("ROUNDS", 10_000), new Random(GetSetting("SEED", 1)), 0);
        for (var round = 0; round < rounds; round++)
        {
            var packets = corpus[random.Next(corpus.Count)].ToArray();
            var index = random.Next(packets.Length);
            packets[index] = Mutate(packets[index], random);
            var before = GC.GetAllocatedBytesForCurrentThread();
            try
            {
                Decode(packets, database);
            }
            catch (BinlogException)
            {
                rejected++;
            }
            catch (Exception error)
            {
                Assert.Fail($"round {round}: {error}\nevent {index} of: {string.Join(' ', packets.Select(Convert.ToHexString))}");
            }

            Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, MaxAllocatedBytes);
        }

        Assert.InRange(rejected, rounds / 10, rounds * 9L / 10);
    }

    private static int GetSetting(string name, int fallback) =>
        int.TryParse(Environment.GetEnvironmentVariable($"BARNABAS_FUZZ_{name}"), out var value) ? value : fallback;

    private static List<byte[][]> CreateCorpus(LoggedDatabase database)
    {
        var (start, isMariaDb) = (database.ReadPosition(), database.Server.IsMariaDb);
        void Fill(IEnumerable<(string Type, string[] Values)> samples) =>
            database.Execute([.. TypeSamples.CreateTable(samples), "DROP TABLE t"]);
        var small = TypeSamples
            .GetAll(isMariaDb)
            .Select(sample => (sample.Type, Array.FindAll(sample.Values, value => !value.Contains("000)") && !value.Contains("65535)"))));
        Array.ForEach([.. small.Chunk(8)], Fill);
        database.Execute(
            "CREATE TABLE 表 (id INT PRIMARY KEY, j JSON)",
            "XA START 'fuzz'",
            $"INSERT INTO 表 VALUES (1, {JsonSamples.Original})",
            "XA END 'fuzz'",
            "XA PREPARE 'fuzz'",
            "XA COMMIT 'fuzz'"
        );
        if (isMariaDb)
        {
            database.Execute("SET GLOBAL mysql56_temporal_format=OFF");
            Fill(TypeSamples.GetTimes());
            database.Execute("SET GLOBAL log_bin_compress=ON");
        }
        else
        {
            database.Execute("SET binlog_row_value_options=PARTIAL_JSON", "SET gtid_next='AUTOMATIC:fuzz'");
            database.Execute([
                .. JsonSamples.Updates.Select(update => $"UPDATE 表 SET j={update}"),
                "SET binlog_transaction_compression=ON",
            ]);
        }

        database.Execute($"UPDATE 表 SET j={JsonSamples.Original}", "DELETE FROM 表", "DROP TABLE 表");
        return ReadPackets(database, start);
    }

    /// <summary>Returns the events without checksums, by transaction. Compressed transactions stay compressed.</summary>
    private static List<byte[][]> ReadPackets(LoggedDatabase database, GtidSet position)
    {
        database.Execute("CREATE TABLE marker (n INT)");
        var (end, groups) = (database.ReadPosition(), new List<List<byte[]>> { new() });
        using var session = database.Server.OpenSession();
        using var stream = BinlogStream.Start(session, position, 999_002, Polling.Limit);
        while (!position.Contains(end))
        {
            var packet = session.ReadPacket()[1..];
            var next = new BinlogEvent(packet, 0, 0);
            if (next.Kind == BinlogEventKind.Gtid)
            {
                position.Add(GtidEvent.Parse(new BinlogEvent(packet[..^4], 0, 0)).Gtid);
                groups.Add([]);
            }

            // A format description switches the checksums on, so it ends the first group.
            if (groups[^1] is not [.., [_, _, _, _, (byte)EventType.FormatDescription, ..]])
            {
                groups[^1].Add(SetSize(packet[..^(next.Type == EventType.FormatDescription ? 0 : 4)].ToArray()));
            }
        }

        return [.. groups.Select(packets => packets.ToArray())];
    }

    private static byte[] Mutate(byte[] original, Random random)
    {
        var bytes = original.ToList();
        for (var count = random.Next(1, 4); count > 0 && bytes.Count > BinlogEvent.HeaderBytes; count--)
        {
            var at = random.Next(BinlogEvent.HeaderBytes, bytes.Count);
            var length = random.Next(1, Math.Min(9, bytes.Count - at + 1));
            switch (random.Next(16))
            {
                case 0:
                    bytes[4] = (byte)random.GetItems(Enum.GetValues<EventType>(), 1)[0];
                    break;
                case 1:
                    bytes.RemoveRange(at, bytes.Count - at);
                    break;
                case 2:
                    bytes.RemoveRange(at, length);
                    break;
                case 3 or 4:
                    bytes.InsertRange(at, bytes.GetRange(random.Next(bytes.Count - length), length));
                    break;
                case 5 or 6:
                    bytes.RemoveRange(at, length);
                    bytes.InsertRange(at, Enumerable.Repeat((byte)(random.Next(2) * 0xFF), length));
                    break;
                case < 10:
                    bytes[at] = (byte)random.Next(0xFB, 0x114);
                    break;
                case < 13:
                    bytes[at] = (byte)random.Next(256);
                    break;
                default:
                    bytes[at] ^= (byte)(1 << random.Next(8));
                    break;
            }
        }

        return SetSize([.. bytes]);
    }

    private static byte[] SetSize(byte[] bytes)
    {
        BinaryPrimitives.WriteInt32LittleEndian(bytes.AsSpan(BinlogEvent.SizeOffset), bytes.Length);
        return bytes;
    }

    private void Decode(byte[][] packets, LoggedDatabase database)
    {
        using var framer = new EventFramer(hasChecksums: false);
        RowLayout? layout = null;
        foreach (var packet in packets)
        {
            Decode(framer.Read(packet), database, ref layout);
            while (framer.HasInnerEvent)
            {
                Decode(framer.ReadInner(), database, ref layout);
            }
        }
    }

    private void Decode(in BinlogEvent next, LoggedDatabase database, ref RowLayout? layout)
    {
        switch (next.Kind)
        {
            case BinlogEventKind.Gtid when GtidEvent.Parse(next) is { IsAnonymous: false, Gtid: var gtid }:
                Assert.True(GtidSet.Parse($"{gtid}", gtid.Tag is null).Contains(gtid));
                break;
            case BinlogEventKind.Query:
                QueryEvent.Parse(next, database.Collations);
                break;
            case BinlogEventKind.XaPrepare:
                XaPrepareEvent.Parse(next);
                break;
            case BinlogEventKind.TableMap:
                layout = database.CreateLayout(TableMap.Parse(next));
                break;
            case BinlogEventKind.Rows when layout is not null:
                RowsEvent.GetTableId(next);
                for (_decoder.Open(next, layout); _decoder.Next(_before, _after); )
                {
                    var row = _decoder.Operation == ChangeKind.Delete ? _before : _after;
                    for (var i = 0; i < layout.Columns.Length; i++)
                    {
                        Assert.True(
                            layout.Table.Columns[i].Type is not (ColumnType.Text or ColumnType.Json or ColumnType.Decimal)
                                || layout.Columns[i].Stored.CharacterSet is { IsBinary: true }
                                || Utf8.IsValid(row.GetBytes(i))
                        );
                    }
                }

                break;
        }
    }
}
