using System.Collections.Concurrent;
using System.Diagnostics;
using Barnabas.Shared;

namespace Barnabas.Client.Tests.Consuming.Java;

/// <summary>Runs Kafka's Java consumers in one JVM (JavaMembers.java), which starts with the first member. Thread-safe.</summary>
public sealed class JavaMembers : IDisposable
{
    private readonly ConcurrentDictionary<string, JavaMember> _members = new();
    private readonly ConcurrentQueue<string> _output = new();
    private readonly Lazy<Process> _process;
    private int _names;

    public JavaMembers() => _process = new(Start);

    /// <summary>Starts a member.</summary>
    /// <param name="port">A broker's port.</param>
    /// <param name="group">The group ID.</param>
    /// <param name="protocol"><c>consumer</c>, or the assignor names for the classic protocol.</param>
    /// <param name="topics">The subscribed topics.</param>
    internal JavaMember Join(int port, string group, string protocol, params string[] topics)
    {
        var name = $"java-{Interlocked.Increment(ref _names)}";
        var member = _members[name] = new JavaMember(() => SendCommand($"leave {name}"));
        SendCommand($"join {name} 127.0.0.1:{port} {group} {protocol} {string.Join(',', topics)}");
        return member;
    }

    /// <summary>The JVM's output other than member events, for diagnosing failures.</summary>
    internal string Errors => string.Join('\n', _output);

    public void Dispose()
    {
        if (_process.IsValueCreated)
        {
            _process.Value.Kill();
            _process.Value.WaitForExit();
            _process.Value.Dispose();
        }
    }

    private void SendCommand(string line)
    {
        lock (_process)
        {
            _process.Value.StandardInput.WriteLine(line);
            _process.Value.StandardInput.Flush();
        }
    }

    private Process Start()
    {
        var process = Programs.Start(
            new ProcessStartInfo(
                "java",
                [
                    "-Xmx256m",
                    "-XX:+UseSerialGC",
                    "-XX:TieredStopAtLevel=1",
                    ApacheKafka.LogOption,
                    "-cp",
                    ApacheKafka.ClassPath,
                    Checkout.At("tests/Barnabas.Client.Tests/Consuming/Java/JavaMembers.java"),
                ]
            )
            {
                RedirectStandardInput = true,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            }
        )!;
        process.OutputDataReceived += (_, line) => OnOutput(line.Data);
        process.ErrorDataReceived += (_, line) => _output.Enqueue(line.Data ?? "");
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
        return process;
    }

    private void OnOutput(string? line)
    {
        var words = (line ?? "").Split(' ', 3);
        if (words.Length > 1 && words[1] != "failed" && _members.TryGetValue(words[0], out var member))
        {
            member.OnEvent(words[1], words.Length > 2 ? words[2] : "");
        }
        else
        {
            _output.Enqueue(line ?? "");
        }
    }
}
