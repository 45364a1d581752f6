using System.Text.RegularExpressions;

namespace Barnabas.Tests;

/// <summary>Hides the wording of error messages, which differs from Kafka's. Null and empty messages stay distinct.</summary>
internal static class ErrorMessages
{
    public static string MaskJson(string json) => Regex.Replace(json, @"(""errorMessage"":\s*)""(\\.|[^""\\])+""", "$1\"present\"");
}
