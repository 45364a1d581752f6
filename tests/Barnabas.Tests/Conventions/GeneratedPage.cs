using Barnabas.Shared;

namespace Barnabas.Tests.Conventions;

/// <summary>Keeps a page of the manual identical to the text that a test generates from the code.</summary>
internal static class GeneratedPage
{
    /// <summary>Fails if the page is stale. With <c>BARNABAS_UPDATE=1</c>, rewrites the page instead.</summary>
    public static void AssertUpToDate(string page, string expected)
    {
        var path = Checkout.At(page);
        if (Environment.GetEnvironmentVariable("BARNABAS_UPDATE") == "1")
        {
            File.WriteAllText(path, expected);
        }

        Assert.True(
            File.Exists(path) && expected == File.ReadAllText(path),
            $"{page} is out of date. Regenerate it: BARNABAS_UPDATE=1 ./test --only tests --filter Page_is_up_to_date"
        );
    }
}
