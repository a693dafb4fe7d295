using System.Text;
using ActorPhysics.Client;
using ActorPhysics.Client.Backup;

namespace ActorPhysics.Samples.Fulfilment.Demo;

/// <summary>Checks the unique addresses, the migration, the tenants' separation and the erasure.</summary>
internal sealed class CustomerAudit(Plan plan, ActorPhysicsClient client, Checklist checks, CancellationToken cancellation)
{
    private readonly EntityClient _entities = EntityClient.Remote(client);

    /// <param name="winners">The rivals who were told that they got the contested address.</param>
    public async Task RunAsync(IReadOnlyCollection<PlannedCustomer> winners)
    {
        Dictionary<string, CustomerState> stored = await _entities.ListAllAsync<CustomerState>(EntityTypes.Customer, cancellation);
        checks.Compare("in each tenant, exactly one rival got the contested e-mail address", Plan.Tenants, winners.Select(winner => winner.Tenant));
        stored.Remove(plan.Erased.Id, out CustomerState? kept);
        checks.Compare("the erased customer has kept only its tenant", [plan.Erased.Tenant], [$"{kept?.Tenant}{kept?.Name}{kept?.Email}"]);
        checks.Compare(
            "the stored customers are those who were accepted and not erased, with their names in two parts",
            from customer in plan.Customers.Concat(winners)
            where customer != plan.Erased
            select (customer.Id, customer.Email, customer.Name.Split(' ')[0], customer.Name.Split(' ')[1]),
            stored.Select(customer => (customer.Key, customer.Value.Email!, customer.Value.FirstName, customer.Value.LastName)));
        await checks.CompareSoonAsync(
            "no customer is left in the first version's form",
            [0L],
            async () => [await _entities.States<CustomerState>(EntityTypes.Customer).CountOutdatedAsync(cancellation)]);
        await CheckFilterAsync();
        await CheckBackupAsync();
    }

    private async Task CheckFilterAsync()
    {
        PlannedCustomer customer = plan.Customers[^1];
        List<string> admitted = [];
        foreach (string tenant in Plan.Tenants)
        {
            if (await MayReadAsync(tenant, customer))
            {
                admitted.Add(tenant);
            }
        }

        checks.Compare("the nodes show a customer to its own tenant only", [customer.Tenant], admitted);
    }

    private async Task<bool> MayReadAsync(string tenant, PlannedCustomer customer)
    {
        using IDisposable scope = Tenant.Enter(tenant);
        try
        {
            await _entities.Get(EntityTypes.Customer, customer.Id).AskAsync(new GetProfile(), cancellation: cancellation);
            return true;
        }
        catch (RefusedException)
        {
            return false;
        }
    }

    /// <summary>The search must find the other customers, which shows that it would find the erased one too.</summary>
    private async Task CheckBackupAsync()
    {
        static IEnumerable<string> Traces(PlannedCustomer customer) => [customer.Email, .. customer.Name.Split(' ')];

        using var backup = new MemoryStream();
        await new BackupClient(client).WriteAsync(backup, cancellation: cancellation);
        byte[] bytes = backup.ToArray();
        checks.Compare(
            "a fresh backup has every customer's name and address, except those of the erased one",
            plan.Customers.Where(customer => customer != plan.Erased).SelectMany(Traces),
            plan.Customers.SelectMany(Traces).Where(trace => bytes.AsSpan().IndexOf(Encoding.UTF8.GetBytes(trace)) >= 0));
    }
}
