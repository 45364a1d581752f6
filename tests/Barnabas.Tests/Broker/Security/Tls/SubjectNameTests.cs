using System.Formats.Asn1;
using System.Text;
using Barnabas.Broker.Security.Tls;
using Barnabas.Shared;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>
/// Compares subject formatting with the results of Java 17 in java-subjects.tsv, which has the encoded name and Java's text in base64.
/// tests/Barnabas.Conformance/Security verifies that file against Java.
/// </summary>
public sealed class SubjectNameTests
{
    [Fact]
    public void Subjects_are_formatted_as_Java_formats_them()
    {
        var rows = File.ReadAllLines(Checkout.At("tests/Barnabas.Tests/Broker/Security/Tls/java-subjects.tsv"))
            .Select(line => line.Split('\t'))
            .ToList();
        var wrong = rows.Select(row =>
                (Java: Encoding.UTF8.GetString(Convert.FromBase64String(row[1])), Ours: SubjectName.Format(Convert.FromHexString(row[0])))
            )
            .Where(pair => pair.Java != pair.Ours)
            .ToList();
        Assert.True(
            wrong.Count == 0,
            $"{wrong.Count} of {rows.Count}:\n{string.Join('\n', wrong.Select(pair => $"Java '{pair.Java}' ours '{pair.Ours}'"))}"
        );
        Assert.True(rows.Count > 200);
    }

    [Fact]
    [Trait("Category", "Slow")]
    public void Malformed_subject_throws_only_AsnContentException()
    {
        var fuzzer = new InputFuzzer();
        var names = File.ReadAllLines(Checkout.At("tests/Barnabas.Tests/Broker/Security/Tls/java-subjects.tsv"))
            .Select(line => Convert.FromHexString(line.Split('\t')[0]))
            .ToList();
        var read = 0;
        for (var round = 0; round < InputFuzzer.Rounds(50_000); round++)
        {
            try
            {
                SubjectName.Format(fuzzer.Mutate(names));
                read++;
            }
            catch (AsnContentException)
            {
                // The listener handles this exception.
            }
        }

        Assert.NotEqual(0, read);
    }
}
