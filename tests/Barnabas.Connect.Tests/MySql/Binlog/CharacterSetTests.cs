using System.Text;
using Barnabas.Connect.Capture.MySql.Binlog;
using Barnabas.Connect.Capture.Rows;
using Barnabas.Connect.Tests.MySql.Wire;
using Barnabas.Shared;

namespace Barnabas.Connect.Tests.MySql.Binlog;

[Trait("Category", "Slow")]
public sealed class CharacterSetTests
{
    [Theory]
    [InlineData(MySqlFlavor.MariaDb)]
    [InlineData(MySqlFlavor.MySql)]
    public void Every_character_is_converted_as_the_server_converts_it(MySqlFlavor flavor)
    {
        using var session = MySqlServer.GetShared(flavor).OpenSession();
        var sets = session.Query("SHOW CHARACTER SET").ToDictionary(row => CharacterSet.Get(row[0]!), row => int.Parse(row[3]!));
        Assert.Equal(
            ["armscii8", "dec8", "geostd8", "hp8", "keybcs2", "swe7"],
            sets.Keys.Where(set => !set.IsSupported).Select(set => set.Name).Order()
        );
        var (row, differences) = (new Row(), new List<string>());
        foreach (var set in sets.Keys.Where(set => set is { IsSupported: true, IsBinary: false }))
        {
            Assert.Equal(sets[set], set.MaxBytes);
            using var result = session.Read($"SELECT CAST(c AS BINARY), CONVERT(c USING utf8mb4) FROM ({SelectCharacters(set)}) codes");
            var compared = 0;
            while (result.Next())
            {
                // The server returns NULL or a replacement for a code that has no character.
                var expected = result.GetString(1);
                if (expected is { Length: > 0 } && (expected.Length > 3 || !expected.AsSpan().ContainsAny('?', '\uFFFD')))
                {
                    row.Reset(1);
                    set.SetText(row, 0, result[0]);
                    compared += expected.Length;
                    if (!row.GetBytes(0).SequenceEqual(result[1]))
                    {
                        var actual = Encoding.UTF8.GetString(row.GetBytes(0));
                        var same = Math.Min(expected.AsSpan().CommonPrefixLength(actual), Math.Min(expected.Length, actual.Length) - 1);
                        differences.Add(
                            $"{set.Name} {Convert.ToHexString(result[0][..Math.Min(4, result[0].Length)])}: "
                                + $"U+{(int)actual[same]:X4} instead of U+{(int)expected[same]:X4}"
                        );
                    }
                }
            }

            Assert.InRange(compared, set.MaxBytes == 1 ? 127 : 6000, int.MaxValue);
        }

        Assert.True(differences.Count == 0, string.Join('\n', differences));
    }

    [Fact]
    public void Invalid_bytes_never_reach_the_row()
    {
        var row = new Row();
        row.Reset(1);
        CharacterSet.Utf8Mb4.SetText(row, 0, [(byte)'a', 0xFF]);
        Assert.Equal("a\uFFFD"u8, row.GetBytes(0));
    }

    /// <summary>Selects every code of a legacy character set, or one text with characters from all planes of Unicode.</summary>
    private static string SelectCharacters(CharacterSet set)
    {
        if (set.Name is ['u', 't' or 'c', ..] or "gb18030")
        {
            var all = Enumerable.Range(0, 0x1_0000).Concat(Enumerable.Range(0, 1024).Select(i => 0x1_0000 + (i * 1023)));
            var text = Encoding.UTF8.GetBytes(string.Concat(all.Where(Rune.IsValid).Select(char.ConvertFromUtf32)));
            return $"SELECT CONVERT(_utf8mb4 X'{Convert.ToHexString(text)}' USING {set.Name}) c";
        }

        string List(IEnumerable<string> values) => $"({string.Join(" UNION ALL ", values.Select(value => $"SELECT X'{value}' b"))})";
        IEnumerable<string> Bytes(int first, int last) => Enumerable.Range(first, last - first + 1).Select(value => $"{value:X2}");
        string[] prefixes =
        [
            "",
            .. set.MaxBytes > 1 ? Bytes(0x81, 0xFE) : [],
            .. set.MaxBytes > 2 ? Bytes(0xA1, 0xFE).Select(row => $"8F{row}") : [],
        ];
        return $"SELECT CONVERT(CONCAT(p.b, l.b) USING {set.Name}) c FROM {List(prefixes)} p, {List(Bytes(0, 0xFF))} l "
            + "WHERE p.b = '' OR l.b >= X'40'";
    }
}
