using System.Reflection;
using Xunit.Abstractions;
using Xunit.Sdk;

namespace Barnabas.Shared;

/// <summary>Signals that a test cannot run because a prerequisite is missing.</summary>
public sealed class MissingNeedException(string reason) : Exception(reason);

/// <summary>
/// Reports a test as skipped if it, its constructor or a fixture throws a <see cref="MissingNeedException"/>. xUnit 2 can skip only during
/// discovery, which would require every test to declare all its needs. Stateless.
/// </summary>
public sealed class SkippingTestFramework(IMessageSink diagnostics) : XunitTestFramework(diagnostics)
{
    /// <inheritdoc/>
    protected override ITestFrameworkExecutor CreateExecutor(AssemblyName assemblyName) =>
        new Executor(assemblyName, SourceInformationProvider, DiagnosticMessageSink);

    private sealed class Executor(AssemblyName name, ISourceInformationProvider sources, IMessageSink diagnostics)
        : XunitTestFrameworkExecutor(name, sources, diagnostics)
    {
        protected override void RunTestCases(
            IEnumerable<IXunitTestCase> tests, IMessageSink results, ITestFrameworkExecutionOptions options) =>
            base.RunTestCases(tests, new SkippingSink(results), options);
    }

    private sealed class SkippingSink(IMessageSink results) : Xunit.LongLivedMarshalByRefObject, IMessageSink
    {
        public bool OnMessage(IMessageSinkMessage message) => results.OnMessage(
            message is ITestFailed failed
                && Array.IndexOf(failed.ExceptionTypes, typeof(MissingNeedException).FullName) is >= 0 and var index
                ? new TestSkipped(failed.Test, failed.Messages[index])
                : message);
    }
}
