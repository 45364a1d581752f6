using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Barnabas.Broker;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>
/// Runs shell scripts in which <c>barnabas</c> is a command, with a working directory and a broker. Owned by a test or a collection.
/// </summary>
public sealed class CommandShell : IAsyncLifetime
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(120);

    // The socket is bound but not listening, so connections are refused and no other process can take the port.
    private readonly Socket _closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public CommandShell() => _closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));

    /// <summary>An address that refuses connections; <c>$CLOSED</c> in scripts.</summary>
    public string ClosedAddress => $"{_closed.LocalEndPoint}";

    /// <summary>The working directory of commands.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("barnabas-commands-").FullName;

    /// <summary>The broker that commands connect to.</summary>
    public EmbeddedBroker Broker { get; private set; } = null!;

    /// <inheritdoc/>
    public async ValueTask InitializeAsync() =>
        Broker = await EmbeddedBroker.StartAsync(
            new EmbeddedBrokerOptions
            {
                Config = new Dictionary<string, string>
                {
                    // Allows a test to create a hanging transaction that no coordinator knows.
                    ["transaction.partition.verification.enable"] = "false",

                    // Tests write records with old timestamps, which a retention check would delete.
                    ["log.initial.task.delay.ms"] = "86400000",
                },
            }
        );

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Broker.DisposeAsync();
        _closed.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    /// <summary>Runs a script and stops at the first command that fails.</summary>
    internal async Task<ShellResult> RunAsync(string script, string shell = "/bin/sh")
    {
        var info = new ProcessStartInfo(shell, ["-e", "-c", "barnabas() { \"$PROGRAM\" \"$@\"; }\n" + script])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Folder,
        };
        info.Environment["PROGRAM"] = ProgramTests.Program;
        info.Environment["KAFKA_BOOTSTRAP_SERVERS"] = Broker.BootstrapServers;
        info.Environment["CLOSED"] = ClosedAddress;
        using var process = Programs.Start(info);
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        try
        {
            await process.WaitForExitAsync().WaitAsync(Timeout);
        }
        finally
        {
            process.Kill(entireProcessTree: true); // Has no effect if the process has exited.
        }

        return new ShellResult(process.ExitCode, await output, await errors);
    }
}

/// <summary>The exit code and output of a script.</summary>
internal sealed record ShellResult(int Code, string Output, string Errors)
{
    /// <summary>The lines of standard output. Asserts that the script succeeded.</summary>
    public string[] Lines
    {
        get
        {
            Assert.True(Code == 0, Errors);
            return Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        }
    }
}

/// <summary>Tests that share one broker. Each test uses unique topic and group names.</summary>
[CollectionDefinition(Name)]
public sealed class CommandsCollection : ICollectionFixture<CommandShell>
{
    public const string Name = "commands";
}
