using Barnabas.Shared;

namespace Barnabas.Client.Tests.Page;

/// <summary>
/// The compiled order service of the half messages page, with a pause after each step. The service pauses while a file with the step's name
/// exists. Owned by the test class that uses it.
/// </summary>
public sealed class HalfMessagePage() : BuiltPage(Snippets.In("docs/develop/half-messages.md", "csharp"), Readers, adapt: AddPauses)
{
    /// <summary>The steps of an order, each with the statement that follows it.</summary>
    internal static readonly (string Name, string Next)[] OrderSteps =
    [
        ("held", "await using var connection"),
        ("begun", "await using var claim"),
        ("claimed", "await using var insert"),
        ("inserted", "await transaction.CommitAsync"),
        ("committed", "return LocalTransactionOutcome.Commit;"),
        ("sent", "Console.WriteLine("),
    ];

    /// <summary>The steps of a check, each with the statement that follows it.</summary>
    internal static readonly (string Name, string Next)[] CheckSteps =
    [
        ("check received", "await using var decide"),
        ("check decided", "return isCommitted"),
    ];

    private const string Readers = """
        using System.IO;

        abstract class Reader
        {
            protected static async Task PauseAsync(string step)
            {
                var file = Path.Join(Environment.GetEnvironmentVariable("PAUSES"), step);
                Console.WriteLine($"{(File.Exists(file) ? "paused" : "passed")}: {step}");
                while (File.Exists(file))
                {
                    await Task.Delay(10);
                }
            }
        }
        """;

    private static string AddPauses(string source) =>
        OrderSteps
            .Concat(CheckSteps)
            .Aggregate(source, (text, step) =>
            {
                Assert.Equal(2, text.Split(step.Next).Length);
                return text.Replace(step.Next, $"await PauseAsync(\"{step.Name}\"); {step.Next}");
            });
}
