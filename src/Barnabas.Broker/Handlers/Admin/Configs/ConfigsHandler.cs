using System.Globalization;
using Barnabas.Base;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Configs;

/// <summary>
/// What the two APIs that change configurations have in common. The controller validates all values. A broker first validates its own
/// settings against what only it knows: its keystores, listeners, directories and thread counts.
/// </summary>
public abstract class ConfigsHandler<TRequest, TResource, TResponse>(AdminContext context, ApiKey key) : ControllerHandler<TRequest, TResponse>(context, key)
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>, new()
{
    /// <summary>The part of a request for each resource.</summary>
    protected abstract List<TResource> ResourcesOf(TRequest message);

    /// <summary>What a part names, and what it does over all that is set now.</summary>
    protected abstract (ConfigResource Resource, List<ConfigChange> Changes) Read(TResource asked);

    /// <summary>A request that asks for one part only, and changes nothing.</summary>
    protected abstract TRequest TrialOf(TResource asked);

    /// <summary>What became of the first part.</summary>
    protected abstract ErrorCode FirstError(TResponse response);

    /// <summary>Answers one part.</summary>
    protected abstract void Add(TResponse response, TResource asked, ErrorCode error, string? message);

    /// <inheritdoc/>
    protected override TResponse Failed(TRequest request, ErrorCode error)
    {
        var response = new TResponse();
        ResourcesOf(request).ForEach(asked => Add(response, asked, error, null));
        return response;
    }

    /// <inheritdoc/>
    protected override void Handle(Request request, TRequest message)
    {
        // The controller refuses a resource that is named twice.
        var self = new ConfigResource(ConfigKind.Broker, Context.NodeId.ToString(CultureInfo.InvariantCulture));
        if (ResourcesOf(message).FindAll(asked => Read(asked).Resource == self) is [var own])
        {
            HandleOwn(request, message, own);
        }
        else
        {
            base.Handle(request, message);
        }
    }

    /// <summary>
    /// The files are looked at only when the controller has found nothing wrong: whoever may not change the configuration would learn from the answers which files
    /// there are.
    /// </summary>
    private void HandleOwn(Request request, TRequest message, TResource own)
    {
        var (caller, changes) = (CallerOf(request), Read(own).Changes);
        Ask(request, TrialOf(own), caller, trial =>
        {
            var config = Context.Config();
            var outcome = FirstError(trial) == ErrorCode.None
                ? ConfigEdits.Broker(config, isForAll: false, config.Dynamic, changes) : default;
            if (outcome.Values is { } values && Context.JudgeCertificates is { } judge
                && changes.Exists(change => change.Key.Contains("ssl.", StringComparison.Ordinal)))
            {
                judge(config.WithDynamic(config.DynamicDefault, values), problem => Forward(problem is null ? null
                    : "Invalid value org.apache.kafka.common.config.ConfigException: Validation of dynamic config update of "
                        + $"SSLFactory failed: {problem} for configuration Invalid dynamic configuration"));
            }
            else
            {
                Forward(outcome.Message);
            }
        });

        void Forward(string? problem)
        {
            if (problem is not null)
            {
                ResourcesOf(message).Remove(own);
            }

            Ask(request, message, caller, response =>
            {
                if (problem is not null)
                {
                    Add(response, own, ErrorCode.InvalidRequest, problem);
                }

                Answer(request, message, response);
            });
        }
    }
}
