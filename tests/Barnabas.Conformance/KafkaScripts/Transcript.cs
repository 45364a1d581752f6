using System.Text;
using System.Text.RegularExpressions;
using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.KafkaScripts;

/// <summary>
/// A file of command lines with the output of Kafka's tools. <c>&lt;</c> marks a line of input, <c>$</c> a call, <c>|</c> a line of
/// standard output, and <c>exit</c> a nonzero exit code. <c>&amp;</c> starts a group member in the background, <c>%</c> lists broker
/// settings, and <c>+</c> starts another broker. <c>=</c> writes a properties file to DIR, and <c>:</c> a file of one line.
/// <c>any order</c> after a call sorts its output. In a call, HMAC stands for the HMAC of the latest delegation token, and CONFIG for the
/// broker's properties file. Immutable.
/// </summary>
internal sealed partial class Transcript
{
    private const string AnyOrder = "  # any order";
    private readonly string path;
    private readonly string[] lines;

    public Transcript(string name)
    {
        path = Checkout.At($"tests/Barnabas.Conformance/KafkaScripts/{name}.txt");
        lines = File.ReadAllLines(path);
    }

    /// <summary>Runs all calls against a new broker, and returns the transcript with the actual output.</summary>
    /// <param name="run">Runs a tool with the given standard input and arguments.</param>
    public string Play(Func<string, string, string[], CommandResult> run)
    {
        using var folder = new TempFolder();
        var settings = lines
            .Where(line => line.StartsWith("% ", StringComparison.Ordinal))
            .SelectMany(line => Words(line[2..]))
            .Select(setting => setting.Split('=', 2))
            .ToDictionary(parts => parts[0], parts => parts[1]);
        using var broker = BrokerProcess.Start(settings);
        var members = new List<IDisposable>();
        var (text, input, key) = (new StringBuilder(), new StringBuilder(), "");
        try
        {
            foreach (var line in lines.Where(line => !line.StartsWith('|') && !line.StartsWith("exit ", StringComparison.Ordinal)))
            {
                text.Append(line).Append('\n');
                if (line.StartsWith("< ", StringComparison.Ordinal))
                {
                    input.Append(line.AsSpan(2)).Append('\n');
                }
                else if (line.StartsWith("& ", StringComparison.Ordinal))
                {
                    members.Add(Join(broker, line[2..].Split(' ')));
                }
                else if (line.StartsWith("+ ", StringComparison.Ordinal))
                {
                    members.Add(BrokerProcess.Join(broker, int.Parse(line[2..]), changes: settings));
                    Polling.Until(() =>
                        Command
                            .Run(Checkout.Program, ["cluster", "info", "-o", "jsonl", "--brokers", broker.Bootstrap])
                            .Text.Contains($"\"node\":{line[2..]},\"roles\":\"broker\",\"state\":\"up\"", StringComparison.Ordinal)
                    );
                }
                else if (line.Split(' ', 3) is [":", var name, var content])
                {
                    File.WriteAllText(folder.At(name), content);
                }
                else if (line.StartsWith("= ", StringComparison.Ordinal))
                {
                    var words = Words(line[2..].Replace("DIR", folder.Path, StringComparison.Ordinal)).ToArray();
                    File.WriteAllLines(folder.At(words[0]), words[1..]);
                }
                else if (line.StartsWith("$ ", StringComparison.Ordinal))
                {
                    var call = line.Replace(AnyOrder, "", StringComparison.Ordinal);
                    string[] words =
                    [
                        .. Words(call[2..])
                            .Select(word =>
                                word.Replace("localhost:9092", broker.Bootstrap, StringComparison.Ordinal)
                                    .Replace("localhost:9093", broker.BootstrapController, StringComparison.Ordinal)
                                    .Replace("CONFIG", broker.PropertiesFile, StringComparison.Ordinal)
                                    .Replace("DIR", folder.Path, StringComparison.Ordinal)
                                    .Replace("HMAC", key, StringComparison.Ordinal)
                            ),
                    ];
                    var result = run(words[0], $"{input}", words[1..]);
                    key = Hmacs().Match(result.Text) is { Success: true } match ? match.Value : key;
                    input.Clear();
                    var output = Normalize(
                        result
                            .Text.Replace(broker.Bootstrap, "localhost:9092", StringComparison.Ordinal)
                            .Replace(broker.BootstrapController, "localhost:9093", StringComparison.Ordinal)
                            .Replace(broker.DataFolder, "DATA", StringComparison.Ordinal)
                            .Replace(folder.Path, "DIR", StringComparison.Ordinal)
                    );
                    foreach (var outputLine in call == line ? output : output.Order(StringComparer.Ordinal))
                    {
                        text.Append($"| {outputLine}".TrimEnd()).Append('\n');
                    }

                    text.Append(result.ExitCode == 0 ? "" : $"exit {result.ExitCode}\n");
                }
            }
        }
        finally
        {
            members.ForEach(member => member.Dispose());
        }

        return $"{text}";
    }

    /// <summary>Saves the actual output as the expected transcript.</summary>
    public void Write(string played) => File.WriteAllText(path, played);

    /// <summary>Fails at the first line that differs from the transcript.</summary>
    public void AssertMatches(string played)
    {
        var actual = played.TrimEnd('\n').Split('\n');
        var index = lines.Zip(actual).TakeWhile(pair => Mask(pair.First) == Mask(pair.Second)).Count();
        var call = Array.FindLastIndex(lines, Math.Min(index, lines.Length - 1), line => line.StartsWith("$ ", StringComparison.Ordinal));
        Assert.True(
            index == lines.Length && index == actual.Length,
            $"{Path.GetFileName(path)}:{index + 1}, {lines[call]}\nexpected: {lines.ElementAtOrDefault(index)}\nactual: "
                + $"  {actual.ElementAtOrDefault(index)}"
        );
    }

    /// <summary>
    /// Removes column widths and everything that differs between runs. The first ACL of a set has an extra space, whichever ACL that is.
    /// </summary>
    private static IEnumerable<string> Normalize(string output)
    {
        var text = Hmacs().Replace(output, "HMAC"); // This comes first, because part of an HMAC can look like an ID.
        text = Ids().Replace(text, "ID");
        text = Dates().Replace(text, "DATE");
        text = Times().Replace(text, "TIME");
        text = Versions().Replace(text, "VERSION");
        text = Usable().Replace(text, "");
        text = Blanks().Replace(text, " ").Replace(" \t", "\t", StringComparison.Ordinal);
        text = Positions().Replace(text, "N");
        text = Configs().Replace(text, configs => string.Join(',', configs.Value.Split(',').Order(StringComparer.Ordinal)));

        // Drop Kafka's deprecation notices, which it prints among the records, and the APIs that only its tools know.
        return text.Length == 0
            ? []
            : (text.EndsWith('\n') ? text[..^1] : text)
                .Split('\n')
                .Select(line => line.TrimEnd())
                .Where(line => !IgnoredLines().IsMatch(line));
    }

    private static string Mask(string line) => ErrorMessage().Replace(line, "$1MESSAGE");

    private static IEnumerable<string> Words(string line) => Word().Matches(line).Select(word => Quote().Replace(word.Value, ""));

    private static ChildProcess Join(BrokerProcess broker, string[] arguments)
    {
        var member = ChildProcess.Start(
            Checkout.Program,
            [.. arguments, "--brokers", broker.Bootstrap, "-X", "auto.commit.interval.ms=100"]
        );
        var group = arguments[Array.IndexOf(arguments, "--group") + 1];
        Polling.Until(() =>
            Command.Run(Checkout.Program, ["group", "lag", group, "-o", "jsonl", "--brokers", broker.Bootstrap]).Text is var lag
            && lag.Length > 0
            && !lag.Contains(":null", StringComparison.Ordinal)
        );
        return member;
    }

    [GeneratedRegex("""(?:'[^']*'|"[^"]*"|[^\s'"])+""")]
    private static partial Regex Word();

    [GeneratedRegex("""['"]""")]
    private static partial Regex Quote();

    [GeneratedRegex(@"(?<![\w-])[\w-]{22}(?![\w-])|[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}")]
    private static partial Regex Ids();

    [GeneratedRegex("[0-9A-Za-z+/]{86}==")]
    private static partial Regex Hmacs();

    [GeneratedRegex(@"\d{4}-\d\d-\d\dT\d\d:\d\d")]
    private static partial Regex Dates();

    [GeneratedRegex(@"(?<=CreateTime:|commitTimestamp"":)\d{13}")]
    private static partial Regex Times();

    [GeneratedRegex(@"\A4\.\d+\.\d+.*")]
    private static partial Regex Versions();

    // Ports, the offsets and times of the metadata log, and the highest metadata.version, whose name Kafka 4.3 does not know.
    [GeneratedRegex(
        @"(?<=127\.0\.0\.1 |Epoch: |HighWatermark: )\d+|(?<=\t)\d+(?=( ms ago)?\t.*Leader\t)"
            + @"|(?<=-IV\d SupportedMaxVersion: )(UNKNOWN )?\S+"
    )]
    private static partial Regex Positions();

    // The usable version depends on the client, not on the broker.
    [GeneratedRegex(@" \[usable: \d+\]")]
    private static partial Regex Usable();

    [GeneratedRegex(@"is deprecated and will be removed|^Bootstrap metadata: |\(\d+\): UNSUPPORTED|\t\w+\(9[3-9]\): ")]
    private static partial Regex IgnoredLines();

    // Barnabas words error messages differently, except for those that scripts search for.
    [GeneratedRegex(
        @"^(\| (?:Error while executing topic command :|(?:Can|Could) not \w+ \S+ to \d+\.) )" + "(?!.*(?:already exists|does not exist)).+"
    )]
    private static partial Regex ErrorMessage();

    [GeneratedRegex(" +")]
    private static partial Regex Blanks();

    [GeneratedRegex(@"(?<=\tConfigs: ).+")]
    private static partial Regex Configs();
}
