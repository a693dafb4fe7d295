using ActorPhysics.Entities;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

internal sealed record Deposit(long Cents) : IRequest<long>;

/// <summary>Moves money by a message.</summary>
internal sealed record Give(string To, long Cents);

/// <summary>Has each of the others take money, and debits those that confirm it.</summary>
internal sealed record Offer(string[] To, long Cents);

/// <summary>Makes one call for each order.</summary>
internal sealed record Buy(params string[] Orders)
{
    public string Destination { get; init; } = Bank.Cards;

    public string? Key { get; init; }
}

/// <summary>Makes calls that want no answer, so a refusal leaves a dead letter.</summary>
internal sealed record Announce(params string[] Orders)
{
    public string? Key { get; init; }
}

/// <summary>Sets timers that are due at once, and handle the members that are not null.</summary>
internal sealed record Soon(Buy? Buy = null, Give? Give = null, int Timers = 1, string Name = "soon");

internal sealed record Ring(Soon Plan);

internal sealed record SetEmail(string? Email);

internal sealed record SetLocked(bool IsLocked);

/// <summary>Adds so many items to the list, and as many to the map.</summary>
internal sealed record Scribble(string Text, int Items);

internal sealed record ShowScribbles : IRequest<string>;

/// <summary>Gives all its money away, and is deleted or erased.</summary>
internal sealed record Close(string? Heir = null, bool Erases = false);

[OrderedIndex(nameof(Email), IsUnique = true)]
internal sealed class PurseState
{
    public long Cents { get; set; }

    public string? Email { get; set; }

    public bool IsLocked { get; set; }

    public int Rings { get; set; }

    public List<string> Answers { get; set; } = [];
}

/// <summary>Can own each kind of work. Its messages name the others without the prefix of their test.</summary>
internal sealed class Purse : Entity<PurseState>
{
    private DurableList<string> Lines => ListOf<string>("lines");

    private DurableMap<string> Notes => MapOf<string>("notes");

    public long Handle(Deposit deposit) => State.Cents += deposit.Cents;

    public void Handle(SetEmail set) => State.Email = set.Email;

    public void Handle(SetLocked set) => State.IsLocked = set.IsLocked;

    public void Handle(Give give)
    {
        State.Cents -= give.Cents;
        Send<Purse>(Market.IdBeside(Id, give.To), new Deposit(give.Cents));
    }

    public void Handle(Offer offer)
    {
        var deposit = new Deposit(offer.Cents);
        if (offer.To is [var only])
        {
            this.Ask<Purse>(Market.IdBeside(Id, only), deposit, TimeSpan.FromDays(1));
            return;
        }

        this.AskAll<Purse, Deposit>(offer.To.Select(to => (Market.IdBeside(Id, to), deposit)), TimeSpan.FromDays(1));
    }

    public void Handle(Answers<Deposit, long> answers)
    {
        foreach (Answer<Deposit, long> answer in answers)
        {
            Handle(answer);
        }
    }

    public void Handle(Answer<Deposit, long> answer)
    {
        State.Cents -= answer.Failure is null ? answer.Request.Cents : 0;
        Hear("offer", answer.Failure, answer.IsInDoubt);
    }

    public void Handle(Buy buy)
    {
        foreach (string order in buy.Orders)
        {
            Call(buy.Destination, new Charge(Id, order), new CallOptions { IdempotencyKey = buy.Key });
        }
    }

    public void Handle(Answer<Charge, string> answer) => Hear(answer.Request.Order, answer.Failure, answer.IsInDoubt);

    public void Handle(Announce announce)
    {
        foreach (string order in announce.Orders)
        {
            Call(Bank.Cards, new Notice(Id, order), new CallOptions { IdempotencyKey = announce.Key });
        }
    }

    public void Handle(Soon soon)
    {
        for (int number = 0; number < soon.Timers; number++)
        {
            SetTimer($"{soon.Name} {number}", TimeSpan.Zero, new Ring(soon));
        }
    }

    public void Handle(Ring ring)
    {
        if (State.IsLocked)
        {
            throw new RefusedException("The purse is locked.");
        }

        State.Rings++;
        if (ring.Plan.Buy is { } buy)
        {
            Handle(buy);
        }

        if (ring.Plan.Give is { } give)
        {
            Handle(give);
        }
    }

    public void Handle(Scribble scribble)
    {
        for (int number = 0; number < scribble.Items; number++)
        {
            Lines.Add($"{scribble.Text} {number}");
            Notes.Set($"{number}", scribble.Text);
        }
    }

    public async Task<string> HandleAsync(ShowScribbles _)
    {
        List<string> texts = [$"{Lines.Count} {await Notes.CountAsync()}"];
        texts.AddRange(await Lines.ReadAsync().ToListAsync());
        texts.AddRange(await Notes.ReadAsync().Select(note => $"{note}").ToListAsync());
        return string.Join('\n', texts);
    }

    public void Handle(Close close)
    {
        if (close.Heir is { } heir)
        {
            Handle(new Give(heir, State.Cents));
        }

        if (close.Erases)
        {
            this.Erase();
        }
        else
        {
            Delete();
        }
    }

    private void Hear(string subject, string? failure, bool isInDoubt) =>
        State.Answers.Add($"{subject} {(failure is null ? "done" : isInDoubt ? "in doubt" : "refused")}");
}
