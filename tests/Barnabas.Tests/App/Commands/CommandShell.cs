using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Barnabas.Broker;
using Barnabas.Shared;

namespace Barnabas.Tests.App.Commands;

/// <summary>A shell in which <c>barnabas</c> is a command, a folder to work in, and a broker that it finds. Owned by a test or a collection.</summary>
public sealed class CommandShell : IAsyncLifetime
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(120);

    // Bound and not listening: connections are refused, and no other program can take the port.
    private readonly Socket _closed = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    public CommandShell() => _closed.Bind(new IPEndPoint(IPAddress.Loopback, 0));

    /// <summary>An address that refuses connections; <c>$CLOSED</c> in scripts.</summary>
    public string ClosedAddress => $"{_closed.LocalEndPoint}";

    /// <summary>Where commands run.</summary>
    public string Folder { get; } = Directory.CreateTempSubdirectory("barnabas-commands-").FullName;

    /// <summary>The broker that commands talk to.</summary>
    public EmbeddedBroker Broker { get; private set; } = null!;

    /// <inheritdoc/>
    public async Task InitializeAsync() => Broker = await EmbeddedBroker.StartAsync(new EmbeddedBrokerOptions
    {
        // So that a test can leave a transaction behind that no coordinator knows.
        Config = new Dictionary<string, string> { ["transaction.partition.verification.enable"] = "false" },
    });

    /// <inheritdoc/>
    public async Task DisposeAsync()
    {
        await Broker.DisposeAsync();
        _closed.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    /// <summary>Runs lines until one fails.</summary>
    internal async Task<ShellResult> RunAsync(string script, string shell = "/bin/sh")
    {
        var info = new ProcessStartInfo(shell, ["-e", "-c", "barnabas() { \"$PROGRAM\" \"$@\"; }\n" + script])
        {
            RedirectStandardOutput = true, RedirectStandardError = true, WorkingDirectory = Folder,
        };
        info.Environment["PROGRAM"] = ProgramTests.Program;
        info.Environment["KAFKA_BOOTSTRAP_SERVERS"] = Broker.BootstrapServers;
        info.Environment["CLOSED"] = ClosedAddress;
        using var process = Programs.Start(info);
        var output = process.StandardOutput.ReadToEndAsync();
        var errors = process.StandardError.ReadToEndAsync();
        try
        {
            await process.WaitForExitAsync().WaitAsync(Patience);
        }
        finally
        {
            process.Kill(entireProcessTree: true); // nothing for one that has ended
        }

        return new ShellResult(process.ExitCode, await output, await errors);
    }
}

/// <summary>What came of a script.</summary>
internal sealed record ShellResult(int Code, string Output, string Errors)
{
    /// <summary>The lines of the output, of a script that did not fail.</summary>
    public string[] Lines
    {
        get
        {
            Assert.True(Code == 0, Errors);
            return Output.Split('\n', StringSplitOptions.RemoveEmptyEntries);
        }
    }
}

/// <summary>Tests that share one broker: each has names of its own.</summary>
[CollectionDefinition(Name)]
public sealed class CommandsCollection : ICollectionFixture<CommandShell>
{
    public const string Name = "commands";
}
