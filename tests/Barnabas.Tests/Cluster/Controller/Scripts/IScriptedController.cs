using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Tests.Cluster.Controller.Scripts;

/// <summary>A controller that can run a script: Barnabas or Apache Kafka.</summary>
internal interface IScriptedController
{
    /// <summary>The controller's current metadata.</summary>
    MetadataImage Image { get; }

    /// <summary>Sends a request, and waits until its result is committed.</summary>
    TResponse Send<TResponse>(IMessage request)
        where TResponse : class, IMessage<TResponse>;
}
