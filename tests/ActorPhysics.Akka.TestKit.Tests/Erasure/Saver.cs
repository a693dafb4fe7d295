using ActorPhysics.Entities;
using ActorPhysics.Entities.Jobs;
using ActorPhysics.Entities.Processes;

namespace ActorPhysics.Akka.Testing.Tests.Erasure;

public sealed record Join(string Name, long Cents);

public sealed record Anonymize;

public sealed record AnonymizeByMessage;

public sealed record Vanish;

public sealed record SetCents(long Cents);

public sealed record AddCents(long Cents);

public sealed record PayOut;

public sealed record Invite(string Id, DateTimeOffset NotBefore);

public sealed record ReadNotes : IRequest<string>;

public sealed record Noted(string Text);

[OrderedIndex(nameof(Name), IsUnique = true)]
public sealed class SaverState
{
    public string? Name { get; set; }

    [Indexed] public long Cents { get; set; }
}

public sealed class Saver : Entity<SaverState>
{
    private DurableMap<string> Notes => MapOf<string>("notes");

    public void Handle(Join join)
    {
        State = new SaverState { Name = join.Name, Cents = join.Cents };
        Leave("personal", bonus: 1000);
    }

    public void Handle(Anonymize _)
    {
        Leave("personal", bonus: 1000);
        this.EraseAndKeep(new SaverState { Cents = State.Cents });
        Leave("anonymous", bonus: 1);
    }

    public void Handle(AnonymizeByMessage _)
    {
        this.Erase();
        Send<Saver>(Id, new SetCents(State.Cents));
    }

    public void Handle(Vanish _) => this.Erase();

    public void Handle(SetCents set) => State.Cents = set.Cents;

    public void Handle(AddCents add) => State.Cents += add.Cents;

    public void Handle(PayOut _) => this.Ask<Saver>("bank", new ReadNotes(), Timeout.InfiniteTimeSpan);

    public void Handle(Answer<ReadNotes, string> _)
    {
        State.Name = "from an answer";
        Send<Saver>("bank", new AddCents(7));
    }

    public void Handle(Invite invite)
    {
        if (invite.Id != Id)
        {
            Send<Saver>(invite.Id, invite);
            return;
        }

        ArgumentOutOfRangeException.ThrowIfLessThan(Now, invite.NotBefore);
        State.Name = "from a message";
    }

    public async Task<string> HandleAsync(ReadNotes _) => $"{await Notes.GetAsync("personal")}{await Notes.GetAsync("anonymous")}";

    private void Leave(string text, long bonus)
    {
        Notes.Set(text, text);
        this.Record(new Noted(text));
        SetTimer(text, TimeSpan.FromDays(1), new AddCents(bonus));
    }
}

public sealed class BonusRun : BulkJob<SaverState, AddCents>
{
    protected override EntityQuery<SaverState> Receivers(EntityClient entities, AddCents message) => entities.States<SaverState>().Scan(_ => true);
}

public sealed class LoanState : ProcessState
{
    public long Cents { get; set; }
}

public sealed class Loan : Process<LoanState>
{
    public void Handle(Join _) => MoveTo(Run);

    public void Handle(Anonymize _) => this.EraseAndKeep(new LoanState { Cents = 5 });

    private Step Run() => After(TimeSpan.FromDays(1), then: Run);
}
