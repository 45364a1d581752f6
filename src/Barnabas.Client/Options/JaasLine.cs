using Barnabas.Base.Text;

namespace Barnabas.Client.Options;

/// <summary>Finds user name and password in the <c>sasl.jaas.config</c> of a Java client. Stateless.</summary>
internal static class JaasLine
{
    public static void Set(ClientSecurity security, KeyText value)
    {
        JaasEntry entry;
        try
        {
            entry = JaasText.ReadLine(value.Text);
        }
        catch (FormatException fault)
        {
            throw new ArgumentException($"{value.Key}: {fault.Message}", fault);
        }

        security.Username = entry.Option("username")
            ?? throw new ArgumentException($"{value.Key}: it names no user; only the modules for PLAIN and SCRAM are understood");
        security.Password = entry.Option("password") ?? "";
        security.IsToken = entry.Option("tokenauth") is { } isToken && isToken.Equals("true", StringComparison.OrdinalIgnoreCase);
    }
}
