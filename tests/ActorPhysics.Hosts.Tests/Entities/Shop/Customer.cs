using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Shop;

public enum Tier { Basic, Gold }

public interface ICustomerEvent;

public sealed record Renamed(string Name) : ICustomerEvent;

public sealed record Noted(int Number) : ICustomerEvent;

public sealed record Rename(string Name, string? Email = null) : IRequest<string>;

public sealed record Note(int From, int Count, int NumberedLines = 0) : IRequest<long>;

public sealed record Leave(bool Erases);

public sealed record Reveal(string Value) : IRequest<string>;

[OrderedIndex(nameof(Tenant), nameof(Email), IsUnique = true)]
public sealed class CustomerState
{
    public string? Tenant { get; set; }
    public string? Email { get; set; }
    [Indexed] public string Name { get; set; } = "";
    public string Padding { get; set; } = "";
}

public sealed class Customer : Entity<CustomerState>
{
    private DurableList<string> Lines => ListOf<string>("lines");

    public string Handle(Rename rename)
    {
        State.Tenant = RequestValues.Get("tenant") ?? "default";
        State.Name = rename.Name;
        State.Email = rename.Email;
        State.Padding = new string('x', 3000);
        Lines.Add(rename.Name);
        this.Record(new Renamed(rename.Name));
        return rename.Name.StartsWith("bad", StringComparison.Ordinal) ? throw new RefusedException($"not {rename.Name}") : $"Hello {rename.Name}";
    }

    public long Handle(Note note)
    {
        for (int i = 0; i < note.Count; i++)
        {
            this.Record(new Noted(note.From + i));
        }

        for (int i = 0; i < note.NumberedLines; i++)
        {
            Lines.Add($"{i}");
        }

        return Lines.Count;
    }

    public async Task<string> HandleAsync(Reveal reveal) =>
        reveal.Value == "last line" ? await Lines.GetAsync(Lines.Count - 1) : RequestValues.Get(reveal.Value) ?? "";

    public void Handle(Leave leave)
    {
        if (leave.Erases)
        {
            this.Erase();
        }
        else
        {
            Delete();
        }
    }
}

internal static class Customers
{
    public static readonly TimeSpan Patience = TimeSpan.FromMinutes(3);

    public static async Task<HostCluster> StartAsync(Host host, Action<StateMachineRegistry>? register = null, int nodes = 1, string settings = "")
    {
        var cluster = new HostCluster(host, nodes, settings)
        {
            Machines = (_, machines) => (register ?? (each => each.AddEntity<Customer>("customer")))(machines),
        };
        await cluster.StartAsync();
        return cluster;
    }
}
