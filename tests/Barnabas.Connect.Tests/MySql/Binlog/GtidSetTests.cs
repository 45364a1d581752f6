using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Tests.MySql.Wire;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Binlog;

public sealed class GtidSetTests
{
    private const string A = "3e11fa47-71ca-11e1-9e33-c80aa9429562",
        B = "fe11fa47-71ca-11e1-9e33-c80aa9429500";

    [Fact]
    [Trait("Category", "Slow")]
    public void Text_and_containment_of_random_sets_agree_with_MySQL()
    {
        using var session = MySqlServer.GetShared(MySqlFlavor.MySql).OpenSession();
        var random = new Random(1);
        string[] sources = [A, B.ToUpperInvariant(), $"{A}:Tag_1", $"{A}:b"];
        string Create(int count) =>
            string.Join(
                ",\n",
                Enumerable
                    .Range(0, count)
                    .Select(_ => random.Next(1, 20))
                    .Select(first => $"{sources[random.Next(sources.Length)]}:{first}-{first + random.Next(6)}")
            );
        for (var i = 0; i < 200; i++)
        {
            var (large, small) = (Create(random.Next(30)), Create(random.Next(3)));
            var set = GtidSet.Parse(large, isMariaDb: false);
            var row = session.Query($"SELECT GTID_SUBTRACT('{large}', ''), GTID_SUBSET('{small}', '{large}')")[0];
            Assert.Equal(row[0]!.Replace("\n", ""), set.ToString());
            Assert.Equal(row[1] == "1", set.Contains(GtidSet.Parse(small, isMariaDb: false)));
        }
    }

    [Fact]
    public void Added_transaction_joins_intervals_and_does_not_change_a_clone()
    {
        var set = GtidSet.Parse($"{A}:1-4:6:t:1", isMariaDb: false);
        var (clone, missing) = (set.Clone(), new Gtid(Guid.Parse(A), "", 5));
        set.Add(missing);
        Assert.Equal(($"{A}:1-6:t:1", true), (set.ToString(), set.Contains(missing)));
        Assert.Equal(($"{A}:1-4:6:t:1", false), (clone.ToString(), clone.Contains(missing)));
    }

    [Theory]
    [InlineData("", true)]
    [InlineData("0-1-29,7-2-5", true)]
    [InlineData("0-9-28", true)]
    [InlineData("0-9-29", false)]
    [InlineData("0-1-30", false)]
    [InlineData("0-1-1,8-1-1", false)]
    public void MariaDB_position_contains_earlier_transactions_of_its_domains(string other, bool isContained)
    {
        var set = GtidSet.Parse("7-2-5, 0-1-29", isMariaDb: true);
        Assert.Equal(("0-1-29,7-2-5", isContained), (set.ToString(), set.Contains(GtidSet.Parse(other, isMariaDb: true))));
    }

    [Theory]
    [InlineData(true, "0-1")]
    [InlineData(true, "0-1-2,0-1-3")]
    [InlineData(true, "0-1-2'")]
    [InlineData(true, "4294967296-1-2")]
    [InlineData(false, "0-1-2")]
    [InlineData(false, A)]
    [InlineData(false, A + ":0")]
    [InlineData(false, A + ":5-4")]
    [InlineData(false, A + ":1:tag")]
    [InlineData(false, A + ":t'g:1")]
    [InlineData(false, A + ":1-9223372036854775807")]
    public void Invalid_text_is_rejected(bool isMariaDb, string text) =>
        Assert.Throws<FormatException>(() => GtidSet.Parse(text, isMariaDb));
}
