using Barnabas.Shared;

namespace Barnabas.Conformance.Web;

/// <summary>Runs the tests of a script in <c>tests/Browser</c>. Stateless.</summary>
internal static class BrowserScript
{
    /// <summary>
    /// Runs the script in a separate network namespace, if the system permits that. Chromium cancels its requests whenever an address
    /// changes, and concurrent tests add addresses to the namespace of this process.
    /// </summary>
    public static CommandResult Run(string name, TimeSpan limit) =>
        Command.Run(Checkout.At("tests/isolate"), ["node", "--test-reporter=spec", Checkout.At($"tests/Browser/{name}")], limit: limit);
}
