using System.Text;
using Barnabas.Base.Text;

namespace Barnabas.Tests.Base;

public sealed class JavaPropertiesTests
{
    [Theory]
    [InlineData("a=b", "a", "b")]
    [InlineData("  a = b c ", "a", "b c ")]
    [InlineData("a:b", "a", "b")]
    [InlineData("a b=c", "a", "b=c")]
    [InlineData("a\t=\tb", "a", "b")]
    [InlineData("a", "a", "")]
    [InlineData("a\\ b\\:c\\==d", "a b:c=", "d")]
    [InlineData("a=\\u00e9\\t\\n\\q\\\\", "a", "é\t\nq\\")]
    [InlineData("a=one,\\\n    two,\\\r\n  three", "a", "one,two,three")]
    [InlineData("a=b\\\\\nc=d", "a", "b\\")]
    [InlineData("a=b\\", "a", "b")]
    [InlineData("a=#b", "a", "#b")]
    public void Entry_is_parsed_as_in_Java(string text, string key, string value)
    {
        var entry = JavaProperties.Read(text)[0];
        Assert.Equal((key, value), (entry.Key, entry.Value));
    }

    [Fact]
    public void Comments_and_blank_lines_only_affect_line_numbers()
    {
        var entries = JavaProperties.Read("# one\r\n\r\n ! two\r\na=1\\\n  2\n\nb=3");
        Assert.Equal([new PropertyEntry("a", "12", 4), new PropertyEntry("b", "3", 7)], entries);
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    [InlineData("utf-16BE")]
    [InlineData("iso-8859-1")]
    public void File_has_the_same_entries_in_each_encoding(string name)
    {
        var encoding = Encoding.GetEncoding(name);
        var entries = JavaProperties.Decode("f", [.. encoding.GetPreamble(), .. encoding.GetBytes("a=é \r\na=2")], "k=v");
        Assert.Equal([new PropertyEntry("a", "é ", 1), new PropertyEntry("a", "2", 2)], entries);
    }

    [Theory]
    [InlineData("FFFE000061000000", "f is in UTF-32")]
    [InlineData("FFFE610062", "f starts as UTF-16 but is not valid")]
    [InlineData("61003D006200", "f is in UTF-16")]
    [InlineData("7F000000", "f is a binary file")]
    public void Undecodable_file_is_rejected(string hex, string expected) =>
        Assert.StartsWith(
            expected,
            Assert.Throws<FormatException>(() => JavaProperties.Decode("f", Convert.FromHexString(hex), "k=v")).Message
        );

    [Fact]
    public void Comment_has_no_line_continuation() => Assert.Equal("a", Assert.Single(JavaProperties.Read("# one \\\na=1")).Key);

    [Theory]
    [InlineData("security.protocol=SSL\n"), InlineData("acks=all\r\n"), InlineData("security.protocol\t=SSL\r\n")]
    public void Utf16_file_is_rejected_only_with_appended_ascii_lines(string line)
    {
        byte[] file = [0xff, 0xfe, .. Encoding.Unicode.GetBytes("# 整数数据:\r\nclient.id=a\r\n")];
        Assert.Equal("a", Assert.Single(JavaProperties.Decode("f", file, "k=v")).Value);
        var error = Assert.Throws<FormatException>(() => JavaProperties.Decode("f", [.. file, .. Encoding.ASCII.GetBytes(line)], "k=v"));
        Assert.StartsWith("f starts as UTF-16 but also has ASCII lines", error.Message);
    }

    [Fact]
    public void Bytes_are_decoded_as_UTF_8_with_a_fallback_to_Latin_1()
    {
        Assert.Equal("é", JavaProperties.Read(Encoding.UTF8.GetBytes("a=é"))[0].Value);
        Assert.Equal("é", JavaProperties.Read(Encoding.Latin1.GetBytes("a=é"))[0].Value);
        Assert.Equal("a", JavaProperties.Read([0xEF, 0xBB, 0xBF, (byte)'a', (byte)'=', (byte)'b'])[0].Key);
        Assert.Equal([new PropertyEntry("a", "é", 1)], JavaProperties.Read([0xEF, 0xBB, 0xBF, .. "a="u8, 0xE9]));
    }

    [Fact]
    public void Invalid_escape_error_includes_the_line_number() =>
        Assert.Contains("line 2", Assert.Throws<FormatException>(() => JavaProperties.Read("a=1\nb=\\u12g4")).Message);
}
