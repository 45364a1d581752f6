using System.Text.Json;
using Barnabas.Base.Text;
using Barnabas.Shared;
using Barnabas.Tests.Broker.Security;

namespace Barnabas.Tests.Base;

public sealed class JaasParserTests
{
    private const string Plain = "org.apache.kafka.common.security.plain.PlainLoginModule";

    /// <summary>
    /// Each row of the file has a JAAS line, and either the user and password that Kafka 4.3.1 parsed from it or the fact that Kafka
    /// rejected it.
    /// </summary>
    [Fact]
    public void User_names_and_passwords_are_parsed_as_in_Kafka()
    {
        var differences = new List<string>();
        var rows = File.ReadLines(Checkout.At("tests/Barnabas.Tests/Base/kafka-jaas.jsonl"))
            .Select(row => JsonDocument.Parse(row).RootElement)
            .ToList();
        foreach (var row in rows)
        {
            var line = row.GetProperty("line").GetString()!;
            var expected = row.TryGetProperty("refused", out _)
                ? "refused"
                : $"{row.GetProperty("user").GetString()}\n{row.GetProperty("password").GetString()}";
            var actual = Read(line);
            if (actual != expected)
            {
                differences.Add($"{line}: {actual} instead of {expected}");
            }
        }

        Assert.True(rows.Count > 1000);
        Assert.True(differences.Count == 0, string.Join('\n', differences.Take(20)));
    }

    [Fact]
    public void File_is_parsed_into_sections()
    {
        var sections = JaasParser.ReadFile(
            $$"""
            // Of two listeners
            KafkaServer {
              {{Plain}} required username="a" password="b" user_a="b";
            };
            external.KafkaServer {
              com.example.Other optional;
              {{Plain}} REQUIRED
                user_c="d";
            };
            """
        );
        Assert.Equal(["KafkaServer", "external.KafkaServer"], sections.Keys.Order(StringComparer.Ordinal));
        Assert.Equal("b", sections["KafkaServer"][0].Option("user_a"));
        Assert.Equal((Plain, "d"), (sections["external.KafkaServer"][1].Module, sections["external.KafkaServer"][1].Option("user_c")));
    }

    [Theory]
    [
        InlineData(""),
        InlineData("s3cret"),
        InlineData(Plain + " required password=s3cret"),
        InlineData(Plain + " required password=;s3cret")
    ]
    [InlineData(Plain + " s3cret x=y;"), InlineData(Plain + " required password=\"s3cret")]
    public void Error_for_an_invalid_line_does_not_reveal_its_text(string line) =>
        Assert.DoesNotContain("s3cret", Assert.Throws<FormatException>(() => JaasParser.ReadLine(line)).Message);

    [Theory]
    [
        InlineData("s3cret"),
        InlineData("s3cret { x"),
        InlineData("s3cret { " + Plain + " required; }"),
        InlineData("KafkaServer { " + Plain + " s3cret; };")
    ]
    public void Error_for_an_invalid_file_does_not_reveal_its_text(string file) =>
        Assert.DoesNotContain("s3cret", Assert.Throws<FormatException>(() => JaasParser.ReadFile(file)).Message);

    [Fact]
    public void Mutated_lines_and_files_are_parsed_or_rejected()
    {
        var fuzzer = new InputFuzzer();
        var lines = File.ReadLines(Checkout.At("tests/Barnabas.Tests/Base/kafka-jaas.jsonl"))
            .Select(row => JsonDocument.Parse(row).RootElement.GetProperty("line").GetString()!)
            .ToList();
        var read = 0;
        for (var round = 0; round < InputFuzzer.Rounds(50_000); round++)
        {
            var line = fuzzer.Mutate(lines, "\"';={}/*\\\n\r\0 ");
            try
            {
                _ = round % 2 == 0 ? JaasParser.ReadLine(line).Module : $"{JaasParser.ReadFile($"a {{ {line} }};").Count}";
                read++;
            }
            catch (FormatException)
            {
                // This is the only exception that is allowed.
            }
        }

        Assert.NotEqual(0, read);
    }

    [Fact]
    public void Entry_ToString_does_not_reveal_its_options() =>
        Assert.Equal(Plain, $"{JaasParser.ReadLine(Plain + " required password=s3cret;")}");

    private static string Read(string line)
    {
        try
        {
            var entry = JaasParser.ReadLine(line);
            return $"{entry.Option("username")}\n{entry.Option("password")}";
        }
        catch (FormatException)
        {
            return "refused";
        }
    }
}
