using Barnabas.Broker.Config;
using Barnabas.Broker.Network;
using Barnabas.Broker.Security.Audit;
using Barnabas.Cluster.Metadata;
using Barnabas.Cluster.Security;
using Barnabas.Cluster.Security.Authorization;
using Barnabas.Messages;

namespace Barnabas.Broker.Security.Authorization;

/// <summary>
/// Judges every request by the rules of the metadata. There is none where the configuration names none. Written by the metadata loop, any thread
/// asks.
/// </summary>
/// <param name="settings">What goes besides the rules.</param>
/// <param name="isShadow">True to deny nothing, and only tell what would be denied.</param>
/// <param name="audit">Told of what was judged.</param>
/// <param name="image">The newest committed metadata.</param>
/// <param name="config">The node's configuration now.</param>
internal sealed class Authorizer(
    AccessSettings settings, bool isShadow, AuditLog audit, Func<MetadataImage> image, Func<BrokerConfig> config) : IMetadataSubscriber
{
    private readonly AccessRules _superUsersOnly = AccessRules.None(settings with { AllowsWithoutRule = false });
    private AccessRules _rules = AccessRules.None(settings);
    private volatile bool _isLoaded;

    /// <summary>
    /// The ACLs in force. Until <see cref="CompleteInitialLoad"/>, only super users pass, as in Kafka (KIP-801): the part of the metadata
    /// log that the node has not seen may deny what its snapshot or <c>allow.everyone.if.no.acl.found</c> allows.
    /// </summary>
    public AccessRules Rules => _isLoaded ? Volatile.Read(ref _rules) : _superUsersOnly;

    /// <summary>True where nothing is denied.</summary>
    public bool IsShadow => isShadow;

    /// <summary>Told of what was judged.</summary>
    public AuditLog Audit => audit;

    /// <summary>The newest committed metadata.</summary>
    public MetadataImage Image => image();

    /// <summary>True where a topic comes into being when it is asked for.</summary>
    public bool CreatesTopics => config().Logs.AutoCreateTopics;

    /// <summary>Puts the ACLs in force, once the node has caught up with the committed metadata log.</summary>
    public void CompleteInitialLoad() => _isLoaded = true;

    /// <inheritdoc/>
    public void OnMetadata(MetadataDelta delta) => Volatile.Write(ref _rules, _rules.Follow(delta.After));

    /// <summary>What the sender of a request may do.</summary>
    public Permissions PermissionsOf(Request request) => new(
        this, Rules, request.Connection.Caller, request.ApiKey, request.Connection.Listener.Handlers.Listener == ApiListeners.Controller);

    /// <summary>
    /// True when the handler may go on with the request, which is cut down to what its sender may ask for; else it is answered. What the controller
    /// decides is judged there.
    /// </summary>
    public bool Admits(Request request, IMessage message)
    {
        var permissions = PermissionsOf(request);
        request.Permissions = permissions;
        if (ApiRules.Of(request.ApiKey) is not { IsOfController: false } rule)
        {
            return true;
        }

        var admission = rule.Judge(permissions, message, request.ApiVersion);
        if (admission.Refusal is { } refusal)
        {
            request.Complete(refusal);
            return false;
        }

        permissions.Amend = admission.Amend;
        return true;
    }

    /// <summary>Judges what the controller is to decide for somebody. The message is cut down to what he may ask for.</summary>
    public Admission Judge(Caller caller, IMessage message, short version)
    {
        var api = (ApiKey)message.Schema.Key;
        return ApiRules.Of(api) is { IsOfController: true } rule
            ? rule.Judge(new Permissions(this, Rules, caller, api, isController: true), message, version) : Admission.Whole;
    }
}
