using System.Collections;
using System.Runtime.InteropServices;
using System.Text;
using Barnabas.App.Commands.Security;
using Barnabas.App.LocalCluster;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement;
using Barnabas.Broker.Platform;
using Barnabas.Client;

namespace Barnabas.App.Start;

/// <summary>
/// <c>barnabas start</c>: runs a node or a local cluster in the foreground until a signal arrives. Owned by the main thread.
/// </summary>
internal static class StartCommand
{
    /// <summary>The log source of configuration warnings.</summary>
    public const string ConfigurationSource = "configuration";

    /// <summary>Runs until a signal arrives, and returns the exit code.</summary>
    public static int Run(StartArguments arguments, StartBroker startBroker, StopSignals signals)
    {
        var parent = arguments.IsMember ? new ParentPipe(signals) : null;
        GarbageWatch.Start();
        MemoryEnd.Watch();
        var isJson = Console.IsOutputRedirected;
        var least = arguments.Verbose ? LogLevel.Debug : arguments.Quiet ? LogLevel.Warn : LogLevel.Info;
        var log = new OperatorLog(Console.OpenStandardOutput(), isJson, least);
        MemoryWatch.Changed = isShort => log.Warn("memory", isShort
            ? "memory is nearly exhausted: new groups, transactional IDs and topics are rejected, and other requests continue; give the broker more memory"
            : "memory has recovered: new groups, transactional IDs and topics are accepted again");
        try
        {
            var config = ConfigLoader.Load(arguments.ToInputs(ReadEnvironment()), warning => log.Warn(ConfigurationSource, warning));
            var isNew = arguments.User is not null && IsNew(config);
            if (isNew)
            {
                config = config.BeginningWith(FirstUser.Records(arguments.User!, PasswordOf(arguments, config)));
            }

            StartedBroker broker;
            try
            {
                broker = startBroker(config, log);
            }
            catch when (isNew && arguments.Save is not null && IsNew(config))
            {
                // The next start generates a new password.
                File.Delete(arguments.Save);
                throw;
            }

            signals.Started();
            return WaitForTheEnd(config, broker, log, signals.Asked, parent).GetAwaiter().GetResult();
        }
        catch (Exception fault) when (arguments.Verbose || StartupFaults.Explain(fault) is not null)
        {
            Complain(fault, arguments.Verbose);
            return 1;
        }
    }

    private static async Task<int> WaitForTheEnd(
        BrokerConfig config, StartedBroker broker, OperatorLog log, Task<PosixSignal> asked, ParentPipe? parent)
    {
        ReadyCard.Show(config, broker, ProcessAge.Ms(), log);
        ServiceManager.Ready(log);
        var first = await Task.WhenAny(asked, broker.Failed).ConfigureAwait(false);
        if (first == broker.Failed)
        {
            throw await broker.Failed.ConfigureAwait(false);
        }

        ServiceManager.Stopping(log);
        log.Debug("program", $"{await asked.ConfigureAwait(false)}: shutting down");
        if (parent is not null)
        {
            // Once the other nodes stop, no node can take over leadership, so the wait also ends when the parent closes the pipe.
            await Task.WhenAny(broker.LeaveAsync(), parent.Closed).ConfigureAwait(false);
            log.Info("program", ParentPipe.Left);
            await parent.Closed.ConfigureAwait(false);
        }

        await broker.StopAsync().ConfigureAwait(false);
        return 0;
    }

    /// <summary>Returns the environment variables of this process.</summary>
    public static List<KeyValuePair<string, string>> ReadEnvironment()
    {
        var pairs = new List<KeyValuePair<string, string>>();
        foreach (DictionaryEntry variable in Environment.GetEnvironmentVariables())
        {
            pairs.Add(new KeyValuePair<string, string>((string)variable.Key, (string?)variable.Value ?? ""));
        }

        return pairs;
    }

    private static bool IsNew(BrokerConfig config) => NodeFormat.Look(config).All(directory => directory.Meta is null);

    private static string PasswordOf(StartArguments arguments, BrokerConfig config)
    {
        var user = arguments.User!;
        try
        {
            if (arguments.Save is not { } file)
            {
                return PasswordInput.Read(user, arguments.PasswordFile);
            }

            LoginFile.Check(file, user);

            // The file is written before the start, because losing the only password would lock out every client.
            var password = LoginFile.NewPassword();
            LoginFile.Write(file, user, password, ClientOf(config), LoginFile.Default);
            return password;
        }
        catch (Exception fault) when (fault is ArgumentException or IOException or UnauthorizedAccessException or PlatformNotSupportedException)
        {
            throw new StartupException(fault.Message, fault);
        }
    }

    private static AdminOptions ClientOf(BrokerConfig config)
    {
        var listener = config.Listeners.First(listener => !listener.IsController);
        var client = new AdminOptions { BootstrapServers = listener.Advertised.ToString() };
        client.Security.UseTls = listener.UsesTls;

        // 'barnabas cert' stores the CA certificate in the directory of the node's certificate. Without it, clients use the system trust
        // store.
        var authority = Path.Join(Path.GetDirectoryName(config.Text("ssl.keystore.location")), CertificateFolder.AuthorityFile);
        client.Security.CaFile = listener.UsesTls && File.Exists(authority) ? authority : null;
        return client;
    }

    private static void Complain(Exception fault, bool verbose)
    {
        var text = new StringBuilder();
        foreach (var line in (StartupFaults.Explain(fault) ?? fault.Message).Split('\n'))
        {
            text.Append("barnabas: ").Append(line).Append('\n');
        }

        if (verbose)
        {
            text.Append(fault).Append('\n');
        }

        using var output = Console.OpenStandardError();
        output.Write(Encoding.UTF8.GetBytes(text.ToString()));
    }
}
