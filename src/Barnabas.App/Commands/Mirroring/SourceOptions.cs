using System.CommandLine;
using Barnabas.App.ClientConfig;
using Barnabas.Client;
using Barnabas.Client.Connections;
using Barnabas.Operations.Mirroring;

namespace Barnabas.App.Commands.Mirroring;

/// <summary>A client of a mirror's source, what it has found there, and the keys with which the brokers connect in the same way.</summary>
internal sealed record SourceConnection(Admin Admin, MirrorSource Source, Dictionary<string, string?> Keys) : IAsyncDisposable
{
    public ValueTask DisposeAsync() => Admin.DisposeAsync();
}

/// <summary>The options that select the source of a mirror. Immutable.</summary>
internal sealed class SourceOptions(string description)
{
    private const int CallTimeoutMs = 30_000,
        MaxDisconnects = 3;

    public Option<string> From { get; } =
        new("--from")
        {
            Description = description,
            HelpName = "HOST:PORT",
            Required = true,
        };

    public Option<string?> Config { get; } =
        new("--from-config")
        {
            Description = "The TLS and SASL settings for that cluster, in the format of Kafka's tools",
            HelpName = "client.properties",
        };

    /// <summary>Connects to the source as the mirror will. The caller disposes the result.</summary>
    /// <exception cref="ArgumentException">A setting is invalid, or the brokers do not support it.</exception>
    /// <exception cref="IOException">The file cannot be read, or the source does not respond or rejects the client.</exception>
    public async Task<SourceConnection> ConnectAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var address = parsed.GetValue(From)!;
        var file = parsed.GetValue(Config);
        if (file is "" || !BrokerAddress.TryParseList(address, out var brokers, out _))
        {
            throw new ArgumentException(
                file is ""
                    ? $"the value of {Config.Name} is empty; name a properties file"
                    : $"{From.Name}: '{address}' is not a list of brokers; expected HOST:PORT"
            );
        }

        // The brokers accept neither a prefix such as SSL:// nor a missing port.
        var settings = new ClientSettings(string.Join(',', brokers), file, [], ClientKinds.AdminOnly);
        var options = settings.Configure(new AdminOptions { CallTimeoutMs = CallTimeoutMs, MaxHandshakeDisconnects = MaxDisconnects });
        var admin = new Admin(options);
        try
        {
            var keys = SourceKeys.Create(settings, options.Security);
            await Reachability.CheckAsync(address, From.Name, cancellationToken).ConfigureAwait(false);
            return new SourceConnection(admin, await MirrorSource.ReadAsync(admin, cancellationToken).ConfigureAwait(false), keys);
        }
        catch (Exception error)
        {
            await admin.DisposeAsync().ConfigureAwait(false);
            if (error is BarnabasException)
            {
                throw new IOException(
                    $"cannot read the source {address}: {error.Message.TrimEnd('.')}. Check {From.Name} and {Config.Name}",
                    error
                );
            }

            throw;
        }
    }
}
