using System.Text;
using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Hosts.Tests.Entities.Rewinds;

/// <summary>A command emits as many numbered pages as it says.</summary>
internal sealed class Press : StateMachine<int, int>
{
    private int _pages;

    public override int Apply(in ApplyContext context, int command)
    {
        for (int page = 0; page < command; page++)
        {
            context.Emit(Bank.Printer, "", Encoding.UTF8.GetBytes($"page {++_pages}"));
        }

        return _pages;
    }

    public override IStateCapture Capture() => StateCapture.Json(_pages);

    public override void Restore(Stream snapshot) => _pages = StateCapture.ReadJson<int>(snapshot);
}
