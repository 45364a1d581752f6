using Barnabas.Client;

namespace Barnabas.Operations.Statistics;

/// <summary>Adds the statistics to the admin client. Stateless.</summary>
internal static class AdminExtensions
{
    extension(Admin admin)
    {
        /// <summary>Reads the history, rates, lag and connections that the console shows.</summary>
        public StatisticsAdmin Statistics => new(admin.Core, admin.Calls);
    }
}
