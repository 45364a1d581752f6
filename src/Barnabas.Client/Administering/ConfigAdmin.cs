using System.Globalization;
using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Administering;

/// <summary>Manages the configuration of topics, brokers and groups. Immutable.</summary>
public sealed class ConfigAdmin
{
    private readonly AdminCalls _calls;

    internal ConfigAdmin(AdminCalls calls) => _calls = calls;

    /// <summary>Returns all configuration entries of a resource, sorted by name.</summary>
    /// <exception cref="BarnabasException">The resource does not exist.</exception>
    public Task<IReadOnlyList<ConfigEntry>> DescribeAsync(ConfigResource resource, CancellationToken cancel = default) =>
        DescribeAsync(resource, broker: null, cancel);

    /// <summary>Returns the configuration of a resource as one broker knows it, or as any broker does.</summary>
    internal async Task<IReadOnlyList<ConfigEntry>> DescribeAsync(
        ConfigResource resource,
        int? broker,
        CancellationToken cancel,
        bool includesDocumentation = false
    )
    {
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)resource.Kind,
                    ResourceName = resource.Name,
                    ConfigurationKeys = null,
                },
            ],
            IncludeSynonyms = true,
            IncludeDocumentation = includesDocumentation,
        };
        var reply = await _calls
            .SendAsync<DescribeConfigsResponse>(
                GetTarget(resource, broker is { } id ? new RequestTarget.Node(id) : RequestTarget.Any),
                request,
                $"{resource}",
                response => (AdminCalls.GetSingle(response.Results).ErrorCode, AdminCalls.GetSingle(response.Results).ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        return ToEntries(resource, AdminCalls.GetSingle(reply.Results));
    }

    /// <summary>Returns the configuration of many topics or groups, by name, with one request.</summary>
    internal async Task<Dictionary<string, ItemResult<IReadOnlyList<ConfigEntry>>>> TryDescribeAsync(
        ConfigKind kind,
        IEnumerable<string> names,
        CancellationToken cancel,
        int? broker = null
    )
    {
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                .. names
                    .Distinct()
                    .Select(name => new DescribeConfigsRequest.DescribeConfigsResource
                    {
                        ResourceType = (sbyte)kind,
                        ResourceName = name,
                        ConfigurationKeys = null,
                    }),
            ],
            IncludeSynonyms = true,
        };
        if (request.Resources.Count == 0)
        {
            return [];
        }

        var reply = await _calls
            .SendAsync<DescribeConfigsResponse>(
                broker is { } id ? new RequestTarget.Node(id) : RequestTarget.Any,
                request,
                response => AdminCalls.FindTransientError(response.Results.Select(each => each.ErrorCode)),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        return reply.Results.ToDictionary(
            each => each.ResourceName,
            each =>
            {
                var resource = new ConfigResource(kind, each.ResourceName);
                return ItemResult.Create(resource, each.ErrorCode, each.ErrorMessage, ToEntries(resource, each)).Result;
            }
        );
    }

    /// <summary>
    /// Changes the given keys, and leaves other keys unchanged. A null value removes an override, so that
    /// <see cref="ConfigEntry.Inherited"/> applies.
    /// </summary>
    /// <exception cref="BarnabasException">A value is invalid, or the resource does not exist. Nothing was changed.</exception>
    public Task SetAsync(ConfigResource resource, IReadOnlyDictionary<string, string?> values, CancellationToken cancel = default) =>
        SetAsync(resource, values, validateOnly: false, cancel);

    /// <summary>Changes the given keys, or only lets the controller validate the change.</summary>
    internal Task SetAsync(
        ConfigResource resource,
        IReadOnlyDictionary<string, string?> values,
        bool validateOnly,
        CancellationToken cancel
    ) =>
        AlterAsync(
            resource,
            values.Select(pair => (pair.Key, pair.Value is null ? ConfigOperation.Delete : ConfigOperation.Set, pair.Value)),
            validateOnly,
            cancel
        );

    /// <summary>Applies one operation to each of the given keys.</summary>
    /// <param name="resource">The resource.</param>
    /// <param name="changes">The operations.</param>
    /// <param name="validateOnly">True to let the controller validate the change only.</param>
    /// <param name="cancel">Cancels the wait.</param>
    /// <param name="isDown">True for a broker that is down, whose change another broker forwards. Apache Kafka rejects that.</param>
    internal async Task AlterAsync(
        ConfigResource resource,
        IEnumerable<(string Key, ConfigOperation Operation, string? Value)> changes,
        bool validateOnly,
        CancellationToken cancel,
        bool isDown = false
    )
    {
        var request = new IncrementalAlterConfigsRequest
        {
            ValidateOnly = validateOnly,
            Resources =
            [
                new()
                {
                    ResourceType = (sbyte)resource.Kind,
                    ResourceName = resource.Name,
                    Configs =
                    [
                        .. changes.Select(change => new IncrementalAlterConfigsRequest.AlterableConfig
                        {
                            Name = change.Key,
                            Value = change.Value,
                            ConfigOperation = (sbyte)change.Operation,
                        }),
                    ],
                },
            ],
        };
        await _calls
            .SendAsync<IncrementalAlterConfigsResponse>(
                isDown ? RequestTarget.AnyWithoutHedging : GetTarget(resource, RequestTarget.AnyWithoutHedging),
                request,
                $"{resource}",
                response => (AdminCalls.GetSingle(response.Responses).ErrorCode, AdminCalls.GetSingle(response.Responses).ErrorMessage),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Returns some keys of many topics with one request. It omits topics that do not exist, or whose configuration the principal may not
    /// describe.
    /// </summary>
    internal async Task<Dictionary<(string Topic, string Key), string>> GetTopicValuesAsync(
        IEnumerable<string> topics,
        string[] keys,
        CancellationToken cancel,
        int? broker = null
    ) => (await ReadTopicValuesAsync(topics, keys, broker, cancel).ConfigureAwait(false)).Values;

    /// <summary>Like <see cref="GetTopicValuesAsync"/>, but also returns the topics whose configuration is denied.</summary>
    internal async Task<(Dictionary<(string Topic, string Key), string> Values, List<string> Denied)> ReadTopicValuesAsync(
        IEnumerable<string> topics,
        string[] keys,
        int? broker,
        CancellationToken cancel
    )
    {
        var request = new DescribeConfigsRequest
        {
            Resources =
            [
                .. topics
                    .Distinct()
                    .Select(topic => new DescribeConfigsRequest.DescribeConfigsResource
                    {
                        ResourceType = (sbyte)ConfigKind.Topic,
                        ResourceName = topic,
                        ConfigurationKeys = [.. keys],
                    }),
            ],
        };
        var target = broker is { } id ? new RequestTarget.Node(id) : RequestTarget.Any;
        var reply = await _calls
            .SendAsync<DescribeConfigsResponse>(target, request, _ => ErrorCode.None, _calls.Begin(cancel))
            .ConfigureAwait(false);
        var values = reply
            .Results.SelectMany(topic => topic.Configs ?? [], (topic, config) => (topic.ResourceName, config.Name, config.Value))
            .ToDictionary(each => (each.ResourceName, each.Name), each => each.Value ?? "");
        var denied = reply.Results.Where(topic => topic.ErrorCode == ErrorCode.TopicAuthorizationFailed);
        return (values, [.. denied.Select(topic => topic.ResourceName)]);
    }

    /// <summary>
    /// Lists the names of the configurable resources of one type. Groups and client metrics subscriptions are listed only if they have
    /// configuration. Requires Kafka 4.1 or later.
    /// </summary>
    public async Task<IReadOnlyList<string>> ListAsync(ConfigKind kind, CancellationToken cancel = default)
    {
        var reply = await _calls
            .SendAsync<ListConfigResourcesResponse>(
                RequestTarget.Any,
                new ListConfigResourcesRequest { ResourceTypes = [(sbyte)kind] },
                $"{kind}",
                response => (response.ErrorCode, null),
                _calls.Begin(cancel)
            )
            .ConfigureAwait(false);
        return [.. (reply.ConfigResources ?? []).Select(resource => resource.ResourceName).Order(StringComparer.Ordinal)];
    }

    /// <summary>
    /// Routes a request for one broker's configuration or loggers to that broker, because no other node knows its static settings.
    /// </summary>
    private static RequestTarget GetTarget(ConfigResource resource, RequestTarget fallback) =>
        resource.Kind is ConfigKind.Broker or ConfigKind.BrokerLogger
        && int.TryParse(resource.Name, NumberStyles.None, CultureInfo.InvariantCulture, out var id)
            ? new RequestTarget.Node(id)
            : fallback;

    private static IReadOnlyList<ConfigEntry> ToEntries(ConfigResource resource, DescribeConfigsResponse.DescribeConfigsResult result) =>
        [.. (result.Configs ?? []).Select(config => ToEntry(resource, config)).OrderBy(config => config.Name, StringComparer.Ordinal)];

    private static ConfigEntry ToEntry(ConfigResource resource, DescribeConfigsResponse.DescribeConfigsResourceResult config)
    {
        var source = (ConfigSource)config.ConfigSource;
        var overrideSource = resource switch
        {
            { Kind: ConfigKind.Topic } => ConfigSource.Topic,
            { Kind: ConfigKind.Group } => ConfigSource.Group,
            { Kind: ConfigKind.Broker, Name: "" } => ConfigSource.AllBrokers,
            _ => ConfigSource.Broker,
        };
        var inherited =
            source == overrideSource
                ? config.Synonyms?.FirstOrDefault(synonym => (ConfigSource)synonym.Source != overrideSource)?.Value
                : config.Value;
        return new ConfigEntry(config.Name, config.Value, source, inherited, config.IsSensitive, config.ReadOnly)
        {
            Documentation = config.Documentation,
            Synonyms =
            [
                .. (config.Synonyms ?? []).Select(synonym => new ConfigSynonym(synonym.Name, synonym.Value, (ConfigSource)synonym.Source)),
            ],
        };
    }
}
