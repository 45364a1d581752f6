using System.Collections;
using System.Runtime.InteropServices;
using System.Text;
using Barnabas.App.Commands.Security;
using Barnabas.App.LocalCluster;
using Barnabas.App.Start.FirstStart;
using Barnabas.Broker.Config;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.Config.Security;
using Barnabas.Broker.Logging;
using Barnabas.Broker.LogManagement.Startup;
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
        GcTrigger.Start();
        OutOfMemoryGuard.Install();
        if (ProcessSizes.MemoryBytes < ProcessSizes.AmpleBytes)
        {
            MemoryLimit.ReduceFragmentation();
        }

        var isJson = Console.IsOutputRedirected;
        var minLevel =
            arguments.Verbose ? LogLevel.Debug
            : arguments.Quiet ? LogLevel.Warn
            : LogLevel.Info;
        var log = new OperatorLog(Console.OpenStandardOutput(), isJson, minLevel);
        MemoryMonitor.Changed = isShort =>
            log.Warn(
                "memory",
                isShort
                    ? "memory is nearly exhausted: new groups, transactional IDs and topics are rejected, and other requests continue; "
                        + "give the broker more memory"
                    : "memory has recovered: new groups, transactional IDs and topics are accepted again"
            );
        try
        {
            void Warn(string warning) => log.Warn(ConfigurationSource, warning);
            var inputs = arguments.ToInputs(ReadEnvironment());
            var config = ConfigLoader.Load(inputs, Warn);

            // Each node of a local cluster checks its own configuration.
            if (arguments.Nodes == 1)
            {
                FirstStartGuard.Check(inputs, config, Warn);
            }

            var isNew = arguments.User is not null && IsUnformatted(config);
            if (isNew)
            {
                config = config.WithBootstrapUsers(BootstrapUser.CreateRecords(arguments.User!, ObtainPassword(arguments, config)));
            }

            StartedBroker broker;
            try
            {
                broker = startBroker(config, log);
            }
            catch when (isNew && arguments.Save is not null && IsUnformatted(config))
            {
                // The cluster was not created, so the saved password is useless. The next start generates a new password.
                File.Delete(arguments.Save);
                throw;
            }

            signals.OnStarted();
            return RunUntilStoppedAsync(config, broker, log, signals.StopRequested, parent).GetAwaiter().GetResult();
        }
        catch (Exception exception) when (arguments.Verbose || StartupErrors.Explain(exception) is not null)
        {
            ReportFailure(exception, arguments.Verbose);
            return 1;
        }
    }

    private static async Task<int> RunUntilStoppedAsync(
        BrokerConfig config,
        StartedBroker broker,
        OperatorLog log,
        Task<PosixSignal> stopRequested,
        ParentPipe? parent
    )
    {
        StartupBanner.Show(config, broker, ProcessAge.GetMs(), log);
        ServiceManager.NotifyReady(log);
        var first = await Task.WhenAny(stopRequested, broker.Failed).ConfigureAwait(false);
        if (first == broker.Failed)
        {
            throw await broker.Failed.ConfigureAwait(false);
        }

        ServiceManager.NotifyStopping(log);
        log.Debug("program", $"{await stopRequested.ConfigureAwait(false)}: shutting down");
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

    private static bool IsUnformatted(BrokerConfig config) => StorageFormatter.Inspect(config).All(directory => directory.Meta is null);

    internal static string ObtainPassword(StartArguments arguments, BrokerConfig config)
    {
        var user = arguments.User!;
        try
        {
            if (arguments.Save is not { } file)
            {
                return PasswordInput.Read(user, arguments.PasswordFile);
            }

            CredentialsFile.Validate(file, user);

            // The file is written before the start, because losing the only password would lock out every client.
            var password = CredentialsFile.GeneratePassword();
            CredentialsFile.Write(file, user, password, CreateClientOptions(config), CredentialsFile.Default);
            return password;
        }
        catch (Exception exception)
            when (exception is ArgumentException or IOException or UnauthorizedAccessException or PlatformNotSupportedException)
        {
            throw new StartupException(exception.Message, exception);
        }
    }

    private static AdminOptions CreateClientOptions(BrokerConfig config)
    {
        var listener = config.Listeners.First(listener => !listener.IsController);
        var client = new AdminOptions { BootstrapServers = listener.Advertised.ToString() };
        client.Security.UseTls = listener.UsesTls;

        // 'barnabas cert' stores the CA certificate in the directory of the node's certificate. Without it, clients use the system trust
        // store.
        var caFile = Path.Join(Path.GetDirectoryName(config.Text("ssl.keystore.location")), CertificateAuthority.CaFile);
        client.Security.CaFile = listener.UsesTls && File.Exists(caFile) ? caFile : null;
        return client;
    }

    private static void ReportFailure(Exception exception, bool verbose)
    {
        var text = new StringBuilder();
        foreach (var line in (StartupErrors.Explain(exception) ?? exception.Message).Split('\n'))
        {
            text.Append("barnabas: ").Append(line).Append('\n');
        }

        if (verbose)
        {
            text.Append(exception).Append('\n');
        }

        using var output = Console.OpenStandardError();
        output.Write(Encoding.UTF8.GetBytes(text.ToString()));
    }
}
