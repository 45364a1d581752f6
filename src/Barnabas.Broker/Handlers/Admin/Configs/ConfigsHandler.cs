using System.Globalization;
using Barnabas.Base;
using Barnabas.Broker.Config.Dynamic;
using Barnabas.Broker.Network;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.Handlers.Admin.Configs;

/// <summary>
/// The base class for AlterConfigs and IncrementalAlterConfigs. The controller validates all values. A broker first validates its own
/// settings against local state: its keystores, listeners, directories and thread counts.
/// </summary>
public abstract class ConfigsHandler<TRequest, TResource, TResponse>(AdminContext context, ApiKey key) : ControllerHandler<TRequest, TResponse>(context, key)
    where TRequest : class, IMessage<TRequest>
    where TResponse : class, IMessage<TResponse>, new()
{
    /// <summary>Returns the resources of a request.</summary>
    protected abstract List<TResource> ResourcesOf(TRequest message);

    /// <summary>Returns the identity of a resource, and the changes to apply to its current configuration.</summary>
    protected abstract (ConfigResource Resource, List<ConfigChange> Changes) Read(TResource asked);

    /// <summary>Creates a validate-only request for a single resource.</summary>
    protected abstract TRequest TrialOf(TResource asked);

    /// <summary>Returns the error code of the first resource in a response.</summary>
    protected abstract ErrorCode FirstError(TResponse response);

    /// <summary>Adds the result for one resource to a response.</summary>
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
        // The controller rejects a request that lists a resource twice.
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
    /// Alters this broker's configuration. Local files are read only after the controller has accepted a validate-only request. Otherwise
    /// an unauthorized client could use the errors to find out which files exist.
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
