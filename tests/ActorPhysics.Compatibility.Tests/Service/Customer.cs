using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Service;

internal sealed record Join(string City, string? Email);
internal sealed record Buy(int Cents) : IRequest<long>;
internal sealed record Survey(string[] Ids);
internal sealed record TellTotal : IRequest<long>;
internal sealed record ListItems : IRequest<string>;
internal sealed record Forget;

[EventName("Shop.Bought")]
internal sealed record Bought(int Cents);

[OrderedIndex(nameof(City), nameof(Total))]
[OrderedIndex(nameof(Email), IsUnique = true)]
internal sealed class CustomerState
{
    public string City { get; set; } = "";
    public string? Email { get; set; }
    public long Total { get; set; }
    public string Terms { get; set; } = "";
    public List<string> Answers { get; } = [];
}

/// <summary>An entity with what release 0.4.0 added. Compiles against the release too.</summary>
internal sealed class Customer : Entity<CustomerState>
{
    public const string TypeName = "customer";

    /// <summary>Makes a state so large that its changes are stored as patches.</summary>
    public static readonly string Terms = string.Join(' ', Enumerable.Range(0, 4000));

    private static readonly TimeSpan Century = TimeSpan.FromDays(36_500);

    /// <summary>The writer of a data set names a customer here, whose questions then stay open.</summary>
    public static string? Silent { get; set; }

    private DurableList<int> Purchases => ListOf<int>("purchases");
    private DurableMap<Bought> LastTwo => MapOf<Bought>("last-two");

    public void Handle(Join join)
    {
        State.City = join.City;
        State.Email = join.Email;
        State.Terms = Terms;
    }

    public long Handle(Buy buy)
    {
        Purchases.Add(buy.Cents);
        LastTwo.Set($"{Purchases.Count + 2:D5}", new Bought(buy.Cents));
        LastTwo.Remove($"{Purchases.Count:D5}");
        this.Record(new Bought(buy.Cents));
        return State.Total += buy.Cents;
    }

    public async Task<string> HandleAsync(ListItems _)
    {
        List<int> lastTwo = await LastTwo.ReadAsync().Select(item => item.Value.Cents).ToListAsync();
        return $"{string.Join(',', await Purchases.ReadAsync().ToListAsync())} last {string.Join(',', lastTwo)}";
    }

    public void Handle(Survey survey)
    {
        if (survey.Ids is [string only])
        {
            this.Ask<Customer>(only, new TellTotal(), Century);
            return;
        }

        this.AskAll<Customer, TellTotal>(survey.Ids.Select(id => (id, new TellTotal())), Century);
    }

    public long Handle(TellTotal _) => Id == Silent ? throw new IOException("nobody is at home") : State.Total;

    public void Handle(Answer<TellTotal, long> answer) => State.Answers.Add(TextOf(answer));

    public void Handle(Answers<TellTotal, long> answers) => State.Answers.AddRange(answers.Select(TextOf));

    public void Handle(Forget _) => this.Erase();

    private static string TextOf(Answer<TellTotal, long> answer) => $"{answer.From} {answer.Reply}{answer.Failure}";
}
