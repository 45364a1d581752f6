using System.Reflection;
using Barnabas.Shared;
using Xunit.Sdk;
using Xunit.v3;

namespace Barnabas.Client.Tests.Support;

/// <summary>The broker implementations that the client is tested against.</summary>
public enum BrokerKind
{
    Barnabas,
    Kafka,
}

/// <summary>Adds one row to a theory: a broker kind and further arguments. The row is skipped if a need is not met.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public abstract class OnBrokerAttribute(BrokerKind kind, object[] arguments, params Need[] needs) : DataAttribute
{
    public override ValueTask<IReadOnlyCollection<ITheoryDataRow>> GetData(MethodInfo testMethod, DisposalTracker disposalTracker) =>
        new([new TheoryDataRow([kind, .. arguments]) { Skip = Needs.GetSkipReason(needs) }]);

    public override bool SupportsDiscoveryEnumeration() => true;
}

/// <summary>Runs a theory against an in-process Barnabas broker.</summary>
public sealed class OnBarnabasAttribute(params object[] arguments) : OnBrokerAttribute(BrokerKind.Barnabas, arguments);

/// <summary>Runs a theory against an Apache Kafka process that all tests share.</summary>
public sealed class OnKafkaAttribute(params object[] arguments) : OnBrokerAttribute(BrokerKind.Kafka, arguments, Need.Kafka);

/// <summary>Runs a theory against Apache Kafka 4.4, for a fixture that starts that version.</summary>
public sealed class OnKafka44Attribute() : OnBrokerAttribute(BrokerKind.Kafka, [], Need.Kafka44);
