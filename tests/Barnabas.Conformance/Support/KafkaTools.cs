using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Barnabas.Shared;

namespace Barnabas.Conformance.Support;

/// <summary>
/// Apache Kafka's own command line tools, run one after the other in one virtual machine (clients/java/ToolHost.java), since the start
/// of one costs more than most tools do. Owned by a fixture or a test, which leaves the virtual machine to the next one.
/// </summary>
public sealed class KafkaTools : IDisposable
{
    private static readonly Dictionary<string, string> Classes =
        File.ReadLines(Checkout.At("tests/kafka/programs.properties")).Select(line => line.Split('=')).ToDictionary(line => line[0], line => line[1]);

    /// <summary>A tool gets a tenth of a core beside other tests.</summary>
    private static readonly TimeSpan Limit = TimeSpan.FromMinutes(5);

    private static readonly ConcurrentStack<Process> Idle = new();

    private Process? host;

    static KafkaTools() => AppDomain.CurrentDomain.ProcessExit += (_, _) =>
    {
        while (Idle.TryPop(out var left))
        {
            End(left);
        }
    };

    /// <summary>Runs a tool by its name (as in kafka-NAME.sh) with the given standard input.</summary>
    internal CommandResult RunWithInput(string input, string name, params string[] arguments)
    {
        var line = string.Join(' ', [Classes[name], Encode(input), .. arguments.Select(Encode)]);
        host ??= Idle.TryPop(out var idle) ? idle : StartHost();
        host.StandardInput.WriteLine(line);
        host.StandardInput.Flush();
        var reading = host.StandardOutput.ReadLineAsync();
        var inTime = reading.Wait(Limit);
        if (!inTime || reading.Result is null)
        {
            End(host);
            host = null; // the next tool gets another one
            var what = inTime ? "ended its virtual machine" : "does not end";
            throw new InvalidOperationException($"{name} {string.Join(' ', arguments)} {what}");
        }

        var answer = reading.Result.Split(' ');
        return new CommandResult($"{name} {string.Join(' ', arguments)}", int.Parse(answer[0]), Convert.FromBase64String(answer[1]),
            Encoding.UTF8.GetString(Convert.FromBase64String(answer[2])));
    }

    /// <summary>Runs a tool that must succeed, and gives what it printed.</summary>
    internal string Run(string name, params string[] arguments) => RunWithInput("", name, arguments).Succeeded().Text;

    public void Dispose()
    {
        if (host is not null)
        {
            Idle.Push(host);
        }

        host = null;
    }

    private static void End(Process ended)
    {
        ended.Kill();
        ended.Dispose();
    }

    private static Process StartHost()
    {
        var start = new ProcessStartInfo("java",
        [
            "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1",
            ApacheKafka.LogOption,
            "-cp", ApacheKafka.ClassPath, Checkout.At("tests/Barnabas.Conformance/clients/java/ToolHost.java"),
        ])
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            WorkingDirectory = Path.GetTempPath(),
        };
        return Programs.Start(start);
    }

    private static string Encode(string text) => Convert.ToBase64String(Encoding.UTF8.GetBytes(text));
}
